/**
 * The reason that data from the network was rejected.
 *
 * - `ERR_TRUNCATED`: the data ends early. On a stream, more data may still complete it.
 * - `ERR_BAD_PACKET`, `ERR_BAD_STREAM`: the data violates the format.
 * - `ERR_BAD_VALUE`: a field has an invalid value, such as a negative count or a string instead of a number.
 * - `ERR_OUT_OF_RANGE`: a Lamport time above 2^53 − 1, which would corrupt every clock that witnessed it.
 * - `ERR_UNKNOWN_MESSAGE`: the message type is unknown or not allowed here.
 * - `ERR_CHECKSUM`: the CRC does not match.
 * - `ERR_TOO_LARGE`: the size, item count or nesting depth exceeds a limit.
 * - `ERR_FOREIGN_LABEL`: the label is missing or belongs to another cluster.
 * - `ERR_NOT_ENCRYPTED`: the data is plaintext, but a key is configured.
 * - `ERR_ENCRYPTED`: the data is encrypted, but no key is configured.
 * - `ERR_WRONG_KEY`: no installed key can decrypt the data.
 * - `ERR_STRICT_MODE`: only one of the two nodes runs in strict mode.
 * - `ERR_BAD_SIGNATURE`, `ERR_UNTRUSTED`, `ERR_REVOKED`: the sender's signature is wrong, or its key does not count.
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
