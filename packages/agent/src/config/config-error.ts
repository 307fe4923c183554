/**
 * An invalid configuration. The message gives the location, the problem and, where possible, a fix.
 *
 * @example
 * if (error instanceof ConfigError) console.error(`invalid setting at ${error.origin}`)
 */
export class ConfigError extends Error {
  readonly code = 'ERR_BAD_CONFIG'
  /** The location of the invalid value: a flag, an environment variable, or `file:line`. */
  readonly origin: string

  constructor(origin: string, problem: string) {
    super(`${origin}: ${problem}`)
    this.name = 'ConfigError'
    this.origin = origin
  }
}
