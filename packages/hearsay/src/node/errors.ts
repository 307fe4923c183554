/** What went wrong, for programs. */
export type HearsayErrorCode =
  | 'ERR_ABORTED'
  | 'ERR_ANSWERED'
  | 'ERR_BAD_ADDRESS'
  | 'ERR_BAD_CERTIFICATE'
  | 'ERR_BAD_KEY'
  | 'ERR_BAD_OPTION'
  | 'ERR_BUSY'
  | 'ERR_CLOSED'
  | 'ERR_DAMAGED'
  | 'ERR_DISCOVERY'
  | 'ERR_DISK_FULL'
  | 'ERR_EVENT_TOO_LARGE'
  | 'ERR_FILE'
  | 'ERR_INSECURE_BIND'
  | 'ERR_KEY_IN_USE'
  | 'ERR_MEMBER_ALIVE'
  | 'ERR_NOT_CAUGHT_UP'
  | 'ERR_NO_ADVERTISE'
  | 'ERR_NO_SUCH_FILE'
  | 'ERR_NO_SUCH_MEMBER'
  | 'ERR_PORT_IN_USE'
  | 'ERR_READ_ONLY_PARTITION'
  | 'ERR_STORE_FULL'
  | 'ERR_TAGS_TOO_LARGE'
  | 'ERR_TOO_LARGE'
  | 'ERR_TOO_LATE'
  | 'ERR_TOO_MANY_CAUSES'
  | 'ERR_UNAVAILABLE'
  | 'ERR_UNSUPPORTED'

/** An error of the node's API: the message says what, where and what to do; `code` is for programs. */
export class HearsayError extends Error {
  readonly code: HearsayErrorCode

  constructor(code: HearsayErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'HearsayError'
    this.code = code
  }
}

/** @internal @throws HearsayError ERR_ABORTED if the signal is aborted already */
export function refuseAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'the node was aborted before it began')
}
