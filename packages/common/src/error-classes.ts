// `instanceof` needs one copy of each class, so only the library bundles this file. The build makes the other packages
// import it from `hearsay/core`, which must export every class in it.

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
  | 'ERR_DEADLOCK'
  | 'ERR_DISCOVERY'
  | 'ERR_DISK_FULL'
  | 'ERR_EMPTY_BACKUP'
  | 'ERR_EMPTY_RING'
  | 'ERR_EVENT_TOO_LARGE'
  | 'ERR_FILE'
  | 'ERR_FOREIGN_CLUSTER'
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
  /**
   * For `ERR_BAD_OPTION`: the invalid or unknown option, such as `swim.probeIntervalMs`. Set only if the error concerns
   * a single option.
   */
  declare readonly option?: string

  constructor(code: HearsayErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'HearsayError'
    this.code = code
  }
}

/**
 * The reason that data from the network was rejected.
 *
 * - `ERR_TRUNCATED`: the data ends early. On a stream, more data may still complete it.
 * - `ERR_BAD_PACKET`, `ERR_BAD_STREAM`: the data violates the format.
 * - `ERR_BAD_VALUE`: a field has an invalid value, such as a negative count or a string instead of a number.
 * - `ERR_OUT_OF_RANGE`: a Lamport time above 2^53 − 1, which would corrupt the receiver's Lamport clock.
 * - `ERR_UNKNOWN_MESSAGE`: the message type is unknown or not allowed here.
 * - `ERR_CHECKSUM`: the CRC does not match.
 * - `ERR_TOO_LARGE`: the size, item count or nesting depth exceeds a limit.
 * - `ERR_FOREIGN_LABEL`: the label is missing or belongs to another cluster.
 * - `ERR_NOT_ENCRYPTED`: the data is plaintext, but a key is configured.
 * - `ERR_ENCRYPTED`: the data is encrypted, but no key is configured.
 * - `ERR_WRONG_KEY`: no installed key can decrypt the data.
 * - `ERR_STRICT_MODE`: only one of the two nodes runs in strict mode.
 * - `ERR_BAD_SIGNATURE`, `ERR_UNTRUSTED`, `ERR_REVOKED`: the sender's signature is wrong, or its key is untrusted or
 *   revoked.
 * - `ERR_WRONG_RECEIVER`: a signed datagram was meant for another address.
 */
export type WireErrorCode =
  | 'ERR_TRUNCATED'
  | 'ERR_BAD_PACKET'
  | 'ERR_BAD_STREAM'
  | 'ERR_BAD_VALUE'
  | 'ERR_OUT_OF_RANGE'
  | 'ERR_UNKNOWN_MESSAGE'
  | 'ERR_CHECKSUM'
  | 'ERR_TOO_LARGE'
  | 'ERR_FOREIGN_LABEL'
  | 'ERR_NOT_ENCRYPTED'
  | 'ERR_ENCRYPTED'
  | 'ERR_WRONG_KEY'
  | 'ERR_STRICT_MODE'
  | 'ERR_BAD_SIGNATURE'
  | 'ERR_UNTRUSTED'
  | 'ERR_REVOKED'
  | 'ERR_WRONG_RECEIVER'

/**
 * The only error that decoders throw. It indicates invalid input, not a bug in this node.
 *
 * @example
 * function checkPercentage(value: number): void {
 *   if (value > 100) throw new WireError('ERR_OUT_OF_RANGE', 'a percentage must be at most 100')
 * }
 */
export class WireError extends Error {
  readonly code: WireErrorCode

  constructor(code: WireErrorCode, message: string) {
    super(message)
    this.name = 'WireError'
    this.code = code
  }
}

/**
 * Thrown for malformed input. The message gives the problem and its byte offset.
 *
 * @example
 * if (error instanceof DecodeError) console.error(`malformed message: ${error.message}`)
 */
export class DecodeError extends Error {
  readonly code = 'ERR_BAD_ENCODING'

  /** @param at - The offset of the first invalid byte. */
  constructor(problem: string, at: number) {
    super(`${problem}, at byte ${at}`)
    this.name = 'DecodeError'
  }
}
