/**
 * Why a reconciliation cannot go on.
 *
 * - `ERR_CONTRADICTION`: what the other side says cannot all be true, or it speaks another version.
 * - `ERR_TOO_LARGE`: it would take more messages, bytes or memory than was allowed.
 */
export type ReconcileErrorCode = 'ERR_CONTRADICTION' | 'ERR_TOO_LARGE'

/** A reconciliation has failed; both sets are as they were. */
export class ReconcileError extends Error {
  readonly code: ReconcileErrorCode

  constructor(code: ReconcileErrorCode, message: string) {
    super(message)
    this.name = 'ReconcileError'
    this.code = code
  }
}
