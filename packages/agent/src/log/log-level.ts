import type { Logger } from '../../../hearsay/src/node/api.ts'

/** Least important first. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const

/** How important a line must be to be written. */
export type LogLevel = (typeof LOG_LEVELS)[number]

/** A logger whose level can be changed while it runs, as pino's can. */
export interface AdjustableLogger extends Logger {
  level: string
}

/** Whether a logger's level can be changed. */
export function isAdjustable(logger: Logger | undefined): logger is AdjustableLogger {
  return logger !== undefined && 'level' in logger && typeof logger.level === 'string'
}
