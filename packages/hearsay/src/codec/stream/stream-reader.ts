import type { Message } from '../../core/message.ts'
import { LABEL_HEADER, skipLabel } from '../frame/label.ts'
import { truncated } from '../msgpack/reader.ts'
import { WireError } from '../../core/wire-error.ts'
import type { WireCipher } from '../wire-options.ts'
import type { BodyParser } from './body-parser.ts'
import { parserFor, parseWhole, type StreamContext } from './plain-parser.ts'
import { StreamBuffer } from './stream-buffer.ts'

/** The first byte of an encrypted stream. */
export const ENCRYPTED = 10
/** The size of the type byte and the length of an encrypted message. */
export const FRAME_HEADER = 5
/** The maximum size of an encrypted message on a stream. */
export const MAX_ENCRYPTED_BYTES = 20_971_520

/** Incrementally reads one message from one side of a stream exchange. */
export interface StreamReader {
  /**
   * Consumes the next chunk. Bytes after the message are ignored.
   * @returns The message, once it is complete.
   * @throws WireError if the input is invalid, after which the stream is unusable
   */
  push(chunk: Uint8Array): Message | undefined
  /**
   * Signals that the peer closed the stream.
   * @throws WireError `ERR_TRUNCATED` if the message is incomplete
   */
  end(): void
  /**
   * The cipher for a response that the peer can decrypt. `undefined` until the message is complete, or if any key will
   * do.
   */
  readonly responseCipher: WireCipher | undefined
}

/** The cluster settings that a stream reader enforces. */
export interface StreamPolicy extends StreamContext {
  /** The required label header, or an empty array if there must be none. */
  readonly label: Uint8Array
  readonly cipher: WireCipher | undefined
  /** Whether to reject plaintext when a cipher is set. */
  readonly verifies: boolean
}

/** Decodes a stream, outermost layer first: label, encryption, compression, message. */
export class FramedReader implements StreamReader {
  readonly #policy: StreamPolicy
  readonly #source = new StreamBuffer()
  #isPastLabel = false
  #parser: BodyParser | undefined
  #isDone = false
  responseCipher: WireCipher | undefined

  constructor(policy: StreamPolicy) {
    this.#policy = policy
  }

  push(chunk: Uint8Array): Message | undefined {
    if (this.#isDone) return undefined
    this.#source.append(chunk)
    const message = this.#advance()
    this.#isDone = message !== undefined
    if (this.#isDone && this.#parser instanceof EncryptedParser)
      this.responseCipher = this.#policy.cipher?.responseCipher
    return message
  }

  end(): void {
    if (!this.#isDone) throw truncated()
  }

  #advance(): Message | undefined {
    this.#isPastLabel ||= this.#skipLabel()
    if (!this.#isPastLabel) return undefined
    this.#parser ??= this.#begin()
    return this.#parser?.advance()
  }

  /** Consumes the label header, if any. Returns `false` if more bytes are needed. */
  #skipLabel(): boolean {
    const { bytes, length } = this.#source
    if (length === 0) return false
    const hasLabel = bytes[0] === LABEL_HEADER
    if (hasLabel && this.#policy.role === 'dialer') return true // responses have no label, so this fails as an unknown message
    if (hasLabel && (length < 2 || length < 2 + (bytes[1] as number))) return false
    this.#source.at = this.#policy.role === 'dialer' ? 0 : skipLabel(bytes.subarray(0, length), this.#policy.label)
    return true
  }

  #begin(): BodyParser | undefined {
    const source = this.#source
    if (source.available === 0) return undefined
    const id = source.bytes[source.at] as number
    const { cipher, verifies } = this.#policy
    if (id === ENCRYPTED) {
      if (cipher === undefined) throw new WireError('ERR_ENCRYPTED', 'encrypted, but this node has no key')
      return new EncryptedParser(source, cipher, this.#policy)
    }
    if (cipher !== undefined && verifies) {
      throw new WireError('ERR_NOT_ENCRYPTED', 'not encrypted, but this node requires encryption')
    }
    source.at++
    return parserFor(id, source, this.#policy, true)
  }
}

/** Parses an encrypted message: the type byte 10, a length, and that many encrypted bytes. */
class EncryptedParser implements BodyParser {
  readonly #source: StreamBuffer
  readonly #cipher: WireCipher
  readonly #policy: StreamPolicy

  constructor(source: StreamBuffer, cipher: WireCipher, policy: StreamPolicy) {
    this.#source = source
    this.#cipher = cipher
    this.#policy = policy
  }

  advance(): Message | undefined {
    const { bytes, at, available } = this.#source
    if (available < FRAME_HEADER) return undefined
    const length = new DataView(bytes.buffer, bytes.byteOffset + at + 1, 4).getUint32(0)
    if (length > MAX_ENCRYPTED_BYTES)
      throw new WireError('ERR_TOO_LARGE', `encrypted message of ${length} bytes is too large`)
    if (available < FRAME_HEADER + length) return undefined
    const header = this.#source.take(FRAME_HEADER)
    const plain = this.#cipher.decrypt(this.#source.take(length), streamAad(header, this.#policy.label))
    if (plain === undefined) throw new WireError('ERR_WRONG_KEY', 'no installed key could decrypt the message')
    return parseWhole(plain, this.#policy, true)
  }
}

/** Returns the additional authenticated data for a stream: the frame header followed by the label bytes. */
export function streamAad(header: Uint8Array, label: Uint8Array): Uint8Array {
  const name = label.subarray(2)
  const aad = new Uint8Array(FRAME_HEADER + name.length)
  aad.set(header)
  aad.set(name, FRAME_HEADER)
  return aad
}
