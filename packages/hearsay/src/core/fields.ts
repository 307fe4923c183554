import { decodeUtf8, encodeUtf8, MAX_VARINT_BYTES, type VarintReader, WireError, writeVarint } from 'hearsay-common'
import type { Address } from './address-book.ts'
import type { PeerId } from './env.ts'

/** The destination of encoded bytes. It either stores them or only counts them. */
export interface Sink {
  byte(value: number): void
  raw(bytes: Uint8Array): void
}

/** Converts between peer ids, which are local to a node, and the addresses that represent them on the wire. */
export interface Addresses {
  addressOf(peer: PeerId): Address
  /** @throws WireError if the address is invalid */
  peerAt(ip: Uint8Array, port: number): PeerId
}

/** Encodes and decodes one type of value in hearsay's native format. `read` throws `WireError`. */
export interface Field<T> {
  write(sink: Sink, value: T, addresses: Addresses): void
  read(reader: VarintReader, addresses: Addresses): T
}

/** An integer in [0, 2^53), encoded as a varint. The reader rejects the highest 2^20 values of that range. */
export const UINT: Field<number> = { write: writeUint, read: readUint }

/** An integer in (−2^52, 2^52), zigzag encoded: 0, −1, 1, −2… become the varints 0, 1, 2, 3… */
export const INT: Field<number> = {
  write: (sink, value) => writeUint(sink, value < 0 ? -2 * value - 1 : 2 * value),
  read(reader) {
    const value = readUint(reader)
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2
  },
}

/** A big-endian IEEE 754 double. */
export const FLOAT: Field<number> = {
  write(sink, value) {
    const bytes = new Uint8Array(8)
    new DataView(bytes.buffer).setFloat64(0, value)
    sink.raw(bytes)
  },
  read(reader) {
    const { buffer, byteOffset } = takeBytes(reader, 8)
    return new DataView(buffer, byteOffset).getFloat64(0)
  },
}

/** A boolean, as one byte. */
export const FLAG: Field<boolean> = {
  write: (sink, value) => sink.byte(value ? 1 : 0),
  read: (reader) => readUint(reader) !== 0,
}

/** A peer address: a length-prefixed IP address (4 or 16 bytes) followed by the port. */
export const PEER: Field<PeerId> = {
  write(sink, peer, addresses) {
    const { ip, port } = addresses.addressOf(peer)
    writeBytes(sink, ip)
    writeUint(sink, port)
  },
  read(reader, addresses) {
    const ip = readBytes(reader)
    const port = readUint(reader)
    if (port > 0xffff) throw new WireError('ERR_MALFORMED', `invalid port ${port}`)
    return addresses.peerAt(ip, port)
  },
}

/** A length-prefixed byte string. Reading returns a view, which is safe because packet buffers are never reused. */
export const BYTES: Field<Uint8Array> = { write: writeBytes, read: readBytes }

/** A 32-byte hash without a length prefix. The decoded hash is a view of the input, not a copy. */
export const HASH: Field<Uint8Array> = {
  write(sink, hash) {
    if (hash.length !== HASH_BYTES) throw new RangeError(`a hash must be ${HASH_BYTES} bytes long, got ${hash.length}`)
    sink.raw(hash)
  },
  read: (reader) => takeBytes(reader, HASH_BYTES),
}

const HASH_BYTES = 32

/** A length-prefixed UTF-8 string. */
export const TEXT: Field<string> = {
  write: (sink, value) => (value === '' ? sink.byte(0) : writeBytes(sink, encodeUtf8(value))),
  read(reader) {
    const text = reader.text(readUint(reader))
    if (text === undefined) throw truncated()
    return text
  },
}

/**
 * Like {@link TEXT}, but caches the last value. Use it for strings that usually repeat, such as the topics in a digest.
 */
export function repeatedText(): Field<string> {
  let written = { text: '', bytes: encodeUtf8('') }
  let read = written
  return {
    write(sink, text) {
      if (text !== written.text) written = { text, bytes: encodeUtf8(text) }
      writeBytes(sink, written.bytes)
    },
    read(reader) {
      const length = readUint(reader)
      if (length === read.bytes.length && reader.skipIf(read.bytes)) return read.text
      const bytes = takeBytes(reader, length).slice() // copy, because a view would keep the whole packet alive
      read = { text: decodeUtf8(bytes), bytes }
      return read.text
    },
  }
}

/**
 * A count-prefixed list.
 * @param max - The maximum number of items accepted when reading.
 *
 * @example
 * const names = list(TEXT, 100)
 */
export function list<T>(item: Field<T>, max: number): Field<readonly T[]> {
  return {
    write(sink, values, addresses) {
      writeUint(sink, values.length)
      for (const value of values) item.write(sink, value, addresses)
    },
    read(reader, addresses) {
      const count = readUint(reader)
      if (count > max) throw new WireError('ERR_TOO_LARGE', `list of ${count} items exceeds the limit of ${max}`)
      const values: T[] = []
      while (values.length < count) values.push(item.read(reader, addresses))
      return values
    },
  }
}

/**
 * An optional value, preceded by a presence byte.
 *
 * @example
 * const leader = optional(PEER)
 */
export function optional<T>(item: Field<T>): Field<T | undefined> {
  return {
    write(sink, value, addresses) {
      FLAG.write(sink, value !== undefined, addresses)
      if (value !== undefined) item.write(sink, value, addresses)
    },
    read: (reader, addresses) => (FLAG.read(reader, addresses) ? item.read(reader, addresses) : undefined),
  }
}

/**
 * The codec for an object. The object's fields are encoded in order, without their names. Fields that decode as
 * `undefined` are omitted from the result.
 *
 * @example
 * const vote = record<{ term: number; isGranted: boolean }>({ term: UINT, isGranted: FLAG })
 */
export function record<T extends object>(fields: { readonly [K in keyof Required<T>]: Field<T[K]> }): Field<T> {
  const names = Object.keys(fields) as (keyof T)[]
  const entries = names.map((name) => ({ name, field: fields[name] as Field<unknown> }))
  return {
    write(sink, value, addresses) {
      for (const { name, field } of entries) field.write(sink, value[name], addresses)
    },
    read(reader, addresses) {
      const value: Partial<Record<keyof T, unknown>> = {}
      for (const { name, field } of entries) {
        const read = field.read(reader, addresses)
        if (read !== undefined) value[name] = read
      }
      return value as T
    },
  }
}

const VARINT = new Uint8Array(MAX_VARINT_BYTES)

function writeUint(sink: Sink, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`${value} is not an integer in [0, 2^53)`)
  if (value < 0x80) return sink.byte(value)
  for (let i = 0, end = writeVarint(value, VARINT, 0); i < end; i++) sink.byte(VARINT[i] as number)
}

/**
 * The largest integer that the decoder accepts. The margin lets a received number be incremented without losing
 * precision.
 */
const MAX_UINT = Number.MAX_SAFE_INTEGER - 0x100000

function readUint(reader: VarintReader): number {
  const value = reader.next()
  if (Number.isNaN(value)) throw truncated()
  if (value > MAX_UINT) throw new WireError('ERR_OUT_OF_RANGE', `${value} is too close to the maximum integer`)
  return value
}

function writeBytes(sink: Sink, bytes: Uint8Array): void {
  writeUint(sink, bytes.length)
  sink.raw(bytes)
}

function readBytes(reader: VarintReader): Uint8Array {
  return takeBytes(reader, readUint(reader))
}

function takeBytes(reader: VarintReader, length: number): Uint8Array {
  const bytes = reader.take(length)
  if (bytes === undefined) throw truncated()
  return bytes
}

function truncated(): WireError {
  return new WireError('ERR_MALFORMED', 'the message is truncated')
}
