/** The exit codes of the CLI. */
export const EXIT = {
  ok: 0,
  failed: 1,
  usage: 2,
  notFound: 3,
  /** The operation succeeded on only some members, or the agent lost data when it left the cluster. */
  partial: 4,
  /** The agent could not be reached. */
  unreachable: 5,
  /** The operation is unsafe or not allowed. */
  refused: 6,
  timeout: 124,
  interrupted: 130,
} as const

/** An expected failure. The CLI prints its message to standard error and exits with `exitCode`. */
export class CliError extends Error {
  readonly exitCode: number

  constructor(exitCode: number, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'CliError'
    this.exitCode = exitCode
  }
}
