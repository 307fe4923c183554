/**
 * The reason why a reconciliation failed.
 *
 * - `ERR_CONTRADICTION`: the responder's replies are inconsistent, or it uses another protocol version.
 * - `ERR_TOO_LARGE`: the reconciliation would exceed a limit on messages, bytes or memory.
 */
export type ReconcileErrorCode = 'ERR_CONTRADICTION' | 'ERR_TOO_LARGE'

/**
 * Thrown when a reconciliation fails. Neither set is modified.
 *
 * @example
 * if (error instanceof ReconcileError && error.code === 'ERR_TOO_LARGE') console.error('a limit was exceeded')
 */
export class ReconcileError extends Error {
  readonly code: ReconcileErrorCode

  constructor(code: ReconcileErrorCode, message: string) {
    super(message)
    this.name = 'ReconcileError'
    this.code = code
  }
}
