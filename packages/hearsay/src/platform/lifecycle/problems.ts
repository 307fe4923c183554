import { inspect } from 'node:util'
import { errorMessage, HearsayError, isError } from 'hearsay-common'
import type { Logger } from '../../node/api.ts'

/**
 * The maximum number of problems reported during a shutdown. It prevents an endless loop if reporting an error causes
 * another error.
 */
export const MAX_REPORTS = 100

/** Collects the problems of a shutdown, and writes each to the logger, or else to standard error. */
export class Problems {
  count = 0
  readonly #logger: Logger | undefined
  #first: HearsayError | undefined

  constructor(logger?: Logger) {
    this.#logger = logger
  }

  report(problem: string, err?: unknown): void {
    if (++this.count > MAX_REPORTS) return
    const message = `the shutdown was not clean: ${problem}${err === undefined ? '' : `: ${errorMessage(err)}`}`
    this.#first ??= new HearsayError('ERR_OUTCOME_UNKNOWN', message, err === undefined ? {} : { cause: err })
    if (!tryLog(this.#logger, 'error', isError(err) ? { err } : {}, `shutdown: ${problem}`))
      process.stderr.write(`hearsay: shutdown: ${problem}${err === undefined ? '' : `: ${inspect(err)}`}\n`)
  }

  /** @throws {HearsayError} `ERR_OUTCOME_UNKNOWN`, which describes the first problem. */
  assertNone(): void {
    if (this.#first !== undefined) throw this.#first
  }
}

/** Logs a line, and returns whether that succeeded. Catches errors, because a closed logger can throw. */
export function tryLog(logger: Logger | undefined, level: keyof Logger, fields: object, message: string): boolean {
  try {
    logger?.[level](fields, message)
    return logger !== undefined
  } catch {
    return false
  }
}
