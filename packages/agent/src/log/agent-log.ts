import pino from 'pino'
import { type AdjustableLogger, type LogLevel } from './log-level.ts'
import { TextLogFormatter } from './text-lines.ts'

/** The log formats: human-readable text, or one JSON object per line. */
export const LOG_FORMATS = ['text', 'json'] as const

/** Options for {@link openLog}. */
export interface LogOptions {
  readonly level: LogLevel
  readonly format: (typeof LOG_FORMATS)[number]
}

/**
 * Creates a pino logger that writes to standard error. Writes are synchronous, so that the last lines before a crash
 * are not lost.
 *
 * @example
 * const agent = await createAgent({ logger: openLog({ level: 'info', format: 'json' }) })
 */
export function openLog({ level, format }: LogOptions): AdjustableLogger {
  const target = pino.destination({ fd: 2, sync: true })
  const options: pino.LoggerOptions = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label) => ({ level: label }) },
  }
  return pino(options, format === 'json' ? target : new TextLogFormatter((line) => target.write(line)))
}
