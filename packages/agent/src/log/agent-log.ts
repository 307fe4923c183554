import pino from 'pino'
import { type AdjustableLogger, type LogLevel } from './log-level.ts'
import { TextLines } from './text-lines.ts'

/** How lines look: for people, or for programs. */
export const LOG_FORMATS = ['text', 'json'] as const

/** How an agent logs. */
export interface LogOptions {
  readonly level: LogLevel
  readonly format: (typeof LOG_FORMATS)[number]
}

/**
 * A logger on standard error, where it stays out of the way of data. Lines are written at once: the last words of a
 * process that dies are the interesting ones.
 */
export function openLog({ level, format }: LogOptions): AdjustableLogger {
  const target = pino.destination({ fd: 2, sync: true })
  const options: pino.LoggerOptions = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label) => ({ level: label }) },
  }
  return pino(options, format === 'json' ? target : new TextLines((line) => target.write(line)))
}
