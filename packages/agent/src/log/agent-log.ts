import { escapeForTerminal } from 'hearsay-common'
import pino from 'pino'
import { type AdjustableLogger, type LogLevel } from './log-level.ts'
import { LogOutput } from './log-output.ts'
import { toTextLine } from './text-lines.ts'

/** The log formats: human-readable text, or one JSON object per line. */
export const LOG_FORMATS = ['text', 'json'] as const

/** Options for {@link openLog}. */
export interface LogOptions {
  readonly level: LogLevel
  readonly format: (typeof LOG_FORMATS)[number]
}

/**
 * Creates a pino logger that writes to standard error without blocking. While the output is stalled, up to 1 MiB of
 * lines are buffered; beyond that, the oldest lines are dropped and counted. At exit, the logger waits up to 5 s for
 * a slow reader, and drops older lines to get the last ones through.
 *
 * @example
 * const agent = await createAgent({ logger: openLog({ level: 'info', format: 'json' }) })
 */
export function openLog({ level, format }: LogOptions): AdjustableLogger {
  const toLine = format === 'json' ? (json: string): string => `${escapeForTerminal(json.trimEnd())}\n` : toTextLine
  const msg = 'dropped log lines, because the output was stalled or full'
  const output = new LogOutput((lines) => toLine(JSON.stringify({ level: 'warn', time: new Date(), lines, msg })))
  const options: pino.LoggerOptions = {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label) => ({ level: label }) },
  }
  const logger = pino(options, { write: (json) => output.write(toLine(json)) })
  return Object.assign(logger, { droppedLines: () => output.dropped })
}
