/** The machine-readable code of a {@link HearsayError}. */
export type HearsayErrorCode =
  | 'ERR_ABORTED'
  | 'ERR_ALREADY_RESPONDED'
  | 'ERR_BAD_ADDRESS'
  | 'ERR_BAD_CERTIFICATE'
  | 'ERR_BAD_KEY'
  | 'ERR_BAD_OPTION'
  | 'ERR_BUSY'
  | 'ERR_CLOSED'
  | 'ERR_COMPACTED'
  | 'ERR_CORRUPT'
  | 'ERR_DEADLINE_EXCEEDED'
  | 'ERR_DISCOVERY'
  | 'ERR_DISK_FULL'
  | 'ERR_EMPTY_BACKUP'
  | 'ERR_EMPTY_RING'
  | 'ERR_EVENT_TOO_LARGE'
  | 'ERR_FILE'
  | 'ERR_INSECURE_BIND'
  | 'ERR_KEY_IN_USE'
  | 'ERR_MAILBOX_FULL'
  | 'ERR_MEMBER_ALIVE'
  | 'ERR_MEMBER_LOST'
  | 'ERR_MISSED_MESSAGES'
  | 'ERR_MISSING_DEPENDENCY'
  | 'ERR_NOT_CAUGHT_UP'
  | 'ERR_NOT_PLAIN'
  | 'ERR_NO_ADVERTISE'
  | 'ERR_NO_HANDLER'
  | 'ERR_NO_SUCH_CHECK'
  | 'ERR_NO_SUCH_DATACENTER'
  | 'ERR_NO_SUCH_FILE'
  | 'ERR_NO_SUCH_KEY'
  | 'ERR_NO_SUCH_LEASE'
  | 'ERR_NO_SUCH_MEMBER'
  | 'ERR_NO_SUCH_SERVICE'
  | 'ERR_OPERATOR_KEY'
  | 'ERR_OUTCOME_UNKNOWN'
  | 'ERR_PORT_IN_USE'
  | 'ERR_READ_ONLY_PARTITION'
  | 'ERR_NO_QUORUM'
  | 'ERR_STORE_FULL'
  | 'ERR_TAGS_TOO_LARGE'
  | 'ERR_TIMEOUT'
  | 'ERR_TOO_LARGE'
  | 'ERR_TOO_MANY_DEPENDENCIES'
  | 'ERR_TOO_MANY_HOPS'
  | 'ERR_UNAVAILABLE'
  | 'ERR_UNDECODABLE'
  | 'ERR_UNSUPPORTED'

/**
 * An error thrown by hearsay. Branch on `code`; the message is for people and may change.
 *
 * @example
 * try {
 *   await createNode({ bind: '127.0.0.1:7946' })
 * } catch (error) {
 *   if (error instanceof HearsayError && error.code === 'ERR_PORT_IN_USE') console.error(error.message)
 *   else throw error
 * }
 */
export class HearsayError extends Error {
  readonly code: HearsayErrorCode

  constructor(code: HearsayErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'HearsayError'
    this.code = code
  }
}

/** @internal Like `instanceof Error`, but also true for errors from another realm, such as Node's own under Jest. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]'
}

/** Returns the message of an error, or any other thrown value as text. */
export function errorMessage(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown)
}

/** @internal Creates an `ERR_BAD_OPTION` error. */
export function badOption(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', message)
}

/** @internal Returns the value if it is a string, and otherwise throws `ERR_BAD_OPTION`. */
export function checkString(what: string, value: string): string {
  if (typeof value === 'string') return value
  throw badOption(`${what} must be a string, got ${(value as unknown) === null ? 'null' : typeof value}`)
}

/** @internal Throws `ERR_ABORTED` if the signal is already aborted. */
export function assertNotAborted(signal: { readonly aborted: boolean } | undefined): void {
  if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'node creation was aborted')
}

/** A problem that needs an operator's attention but does not stop the node. */
export interface NodeWarning {
  /** A machine-readable code, such as `ERR_WRONG_KEY`, `ERR_FOREIGN_LABEL` or `ERR_BAD_PACKET`. */
  readonly code: string
  readonly message: string
  /** The host or address of the peer involved, if any. */
  readonly peer?: string | undefined
  /** For `ERR_INTERNAL`: the exception that a protocol or a plugin threw. */
  readonly cause?: unknown
}
