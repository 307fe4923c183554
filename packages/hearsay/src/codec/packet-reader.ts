import { WireError } from 'hearsay-common'
import { isArray, isMap, MsgpackReader, NIL, truncated } from 'hearsay-common/msgpack'
import { type Message, packet } from '../core/message.ts'
import { skipChecksum } from './frame/checksum.ts'
import { COMPOUND, readCompound } from './frame/compound.ts'
import { COMPRESS, inflate, PACKET_INFLATED_LIMIT } from './frame/compression.ts'
import { skipLabel } from './frame/label.ts'
import { WIRE_IDS } from './memberlist/message-ids.ts'
import { MessageReader } from './memberlist/message-reader.ts'
import type { WireCipher, WireOptions } from './wire-options.ts'

/** The maximum nesting depth of compound and compressed messages. Legitimate senders need a depth of only 2. */
const MAX_DEPTH = 8
/**
 * The maximum number of messages in a datagram, including those in nested compound messages. One compound message holds
 * up to 255.
 */
const MAX_MESSAGES = 1024
/** The size of an encrypted empty message. */
const MIN_ENCRYPTED_BYTES = 29

/** Decodes datagrams, outermost layer first. The time and memory spent on one datagram are bounded for any input. */
export class PacketReader {
  truncatedParts = 0
  rejectedParts = 0
  /** The error for the first dropped part of the latest compound datagram. Undefined if no part was dropped. */
  partError: WireError | undefined
  readonly #label: Uint8Array
  readonly #aad: Uint8Array
  readonly #cipher: WireCipher | undefined
  readonly #verifies: boolean
  readonly #messages: MessageReader
  readonly #reader = new MsgpackReader()
  /** How many more bytes may be decompressed from the current datagram. */
  #inflateBudget = 0
  /** The messages decoded so far from the current compound. */
  #parts: Message[] = []

  constructor(options: WireOptions, label: Uint8Array) {
    this.#label = label
    this.#aad = label.slice(2)
    this.#cipher = options.cipher
    this.#verifies = options.verifyIncoming !== false
    this.#messages = new MessageReader(options)
  }

  /** @throws WireError if no message can be decoded */
  read<T = never>(bytes: Uint8Array, readNative?: (body: Uint8Array) => T): Message | T {
    const start = skipLabel(bytes, this.#label)
    const body = start === 0 ? bytes : bytes.subarray(start)
    const plain = this.#cipher === undefined ? rejectEncrypted(body) : this.#decrypt(this.#cipher, body)
    const reader = this.#reader.reset(plain)
    skipChecksum(reader)
    if (readNative !== undefined && plain[reader.at] === WIRE_IDS.native)
      return readNative(plain.subarray(reader.at + 1))
    const hasChecksum = reader.at > 0
    this.#inflateBudget = PACKET_INFLATED_LIMIT
    this.#parts = []
    this.partError = undefined
    const message = this.#readOne(plain, reader.at, plain.length, 0)
    if (message !== undefined) return message
    return packet(this.#parts, hasChecksum)
  }

  #decrypt(cipher: WireCipher, encrypted: Uint8Array): Uint8Array {
    const plain = cipher.decrypt(encrypted, this.#aad)
    if (plain !== undefined) return plain
    if (!this.#verifies) return encrypted
    if (looksPlain(encrypted))
      throw new WireError('ERR_NOT_ENCRYPTED', 'not encrypted, but this node requires encryption')
    throw new WireError('ERR_WRONG_KEY', 'no installed key could decrypt the message')
  }

  /**
   * Decodes `bytes[start, end)`. For a compound message, appends the inner messages to `#parts` and returns
   * `undefined`.
   */
  #readOne(bytes: Uint8Array, start: number, end: number, depth: number): Message | undefined {
    const reader = this.#reader.reset(bytes, start, end)
    const id = reader.peek()
    if (id !== COMPOUND && id !== COMPRESS) return this.#messages.readDatagram(reader)
    if (depth === MAX_DEPTH) throw new WireError('ERR_TOO_LARGE', `packet nesting exceeds ${MAX_DEPTH} levels`)
    reader.at++
    if (id === COMPRESS) {
      const inner = inflate(reader, this.#inflateBudget)
      this.#inflateBudget -= inner.length
      return this.#readOne(inner, 0, inner.length, depth + 1)
    }
    this.#readParts(reader, depth)
    return undefined
  }

  /** Appends the valid parts of a compound message to `#parts`. Throws only if no part is valid. */
  #readParts(reader: MsgpackReader, depth: number): void {
    const { bytes } = reader
    const { starts, ends, truncated: truncatedCount } = readCompound(reader)
    const before = this.#parts.length
    let firstError: WireError | undefined
    let rejected = 0
    for (let i = 0; i < starts.length; i++) {
      try {
        if (this.#parts.length >= MAX_MESSAGES)
          throw new WireError('ERR_TOO_LARGE', `packet has more than ${MAX_MESSAGES} messages`)
        const message = this.#readOne(bytes, starts[i] as number, ends[i] as number, depth + 1)
        if (message !== undefined) this.#parts.push(message)
      } catch (error) {
        if (!(error instanceof WireError)) throw error
        firstError ??= error
        rejected++
      }
    }
    if (this.#parts.length === before) {
      if (firstError !== undefined) throw firstError
      if (truncatedCount > 0) throw truncated()
    }
    this.truncatedParts += truncatedCount
    this.rejectedParts += rejected
    this.partError ??= firstError ?? (truncatedCount > 0 ? truncated() : undefined)
  }
}

/** Throws if a datagram looks encrypted. Used only when this node has no encryption key. */
function rejectEncrypted(bytes: Uint8Array): Uint8Array {
  const looksEncrypted =
    bytes.length >= MIN_ENCRYPTED_BYTES && (bytes[0] as number) <= 1 && !beginsStruct(bytes[1] as number)
  if (looksEncrypted) throw new WireError('ERR_ENCRYPTED', 'encrypted, but this node has no key')
  return bytes
}

/** Guesses whether bytes are plaintext, in order to choose an error message. */
function looksPlain(bytes: Uint8Array): boolean {
  if (bytes.length < MIN_ENCRYPTED_BYTES || (bytes[0] as number) > 1) return true
  const [, map = 0, key = 0, letter = 0] = bytes
  return (map & 0xf0) === 0x80 && (key & 0xe0) === 0xa0 && letter >= 0x41 && letter <= 0x5a
}

/** Returns whether this byte starts a msgpack map, array or nil. */
function beginsStruct(lead: number): boolean {
  return isMap(lead) || isArray(lead) || lead === NIL
}
