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

/** Exit codes of startup errors that are not usage errors. */
const STARTUP_CODES: Readonly<Record<string, number>> = {
  ERR_PORT_IN_USE: EXIT.failed,
  ERR_NO_ADVERTISE: EXIT.failed,
  ERR_BUSY: EXIT.failed,
  ERR_DISK_FULL: EXIT.failed,
  ERR_FOREIGN_CLUSTER: EXIT.refused,
  ERR_INSECURE_BIND: EXIT.refused,
}

/** Returns the exit code for an error with which a node has failed to start. */
export function startupExitCode(code: string): number {
  return STARTUP_CODES[code] ?? EXIT.usage
}

/** An expected failure. The CLI prints its message to standard error and exits with `exitCode`. */
export class CliError extends Error {
  readonly exitCode: number

  constructor(exitCode: number, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'CliError'
    this.exitCode = exitCode
  }
}
