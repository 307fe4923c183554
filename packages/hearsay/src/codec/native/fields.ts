import type { PeerId } from '../../core/env.ts'
import { decodeUtf8, encodeUtf8 } from '../../base/utf8.ts'
import type { VarintReader } from '../../base/varint.ts'
import type { Message } from '../../core/message.ts'
import type { Addresses } from '../memberlist/addresses.ts'
import { truncated } from '../msgpack/reader.ts'
import type { Sink } from '../msgpack/sink.ts'
import { WireError } from '../wire-error.ts'

/** How one kind of value is written and read. Reading throws WireError. */
export interface Field<T> {
  write(sink: Sink, value: T, addresses: Addresses): void
  read(reader: VarintReader, addresses: Addresses): T
}

/** What each message of a layer has beside its tag. */
export type Bodies<M extends Message> = { readonly [T in M['tag']]: Field<Omit<Tagged<M, T>, 'tag'>> }
/** Of several messages that with this tag; one may have several tags. */
type Tagged<M extends Message, T> = M extends unknown ? (T extends M['tag'] ? M : never) : never

/** An integer in [0, 2^53), as a varint. The last million of them are not read. */
export const UINT: Field<number> = { write: writeUint, read: readUint }

/** An integer in (−2^52, 2^52): 0, −1, 1, −2… are the varints 0, 1, 2, 3… */
export const INT: Field<number> = {
  write: (sink, value) => writeUint(sink, value < 0 ? -2 * value - 1 : 2 * value),
  read(reader) {
    const value = readUint(reader)
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2
  },
}

/** Any number: 8 bytes of IEEE 754, the greatest first. */
export const FLOAT: Field<number> = {
  write(sink, value) {
    const bytes = new Uint8Array(8)
    new DataView(bytes.buffer).setFloat64(0, value)
    sink.raw(bytes)
  },
  read(reader) {
    const { buffer, byteOffset } = taken(reader, 8)
    return new DataView(buffer, byteOffset).getFloat64(0)
  },
}

/** Yes or no, a byte. */
export const FLAG: Field<boolean> = {
  write: (sink, value) => sink.byte(value ? 1 : 0),
  read: (reader) => readUint(reader) !== 0,
}

/** An address: the number of its bytes, 4 or 16, they, the port. */
export const PEER: Field<PeerId> = {
  write(sink, peer, addresses) {
    const { ip, port } = addresses.addressOf(peer)
    writeBytes(sink, ip)
    writeUint(sink, port)
  },
  read(reader, addresses) {
    const ip = readBytes(reader)
    const port = readUint(reader)
    if (port > 0xffff) throw new WireError('ERR_BAD_VALUE', `a port of ${port}`)
    return addresses.peerAt(ip, port)
  },
}

/** Bytes behind their number. What is read is a view: packets have memory of their own, which nobody writes to again. */
export const BYTES: Field<Uint8Array> = { write: writeBytes, read: readBytes }

/** A hash of 32 bytes, which is all that stands there. What is read is a view. */
export const HASH: Field<Uint8Array> = {
  write(sink, hash) {
    if (hash.length !== HASH_BYTES) throw new RangeError(`a hash of ${hash.length} bytes, not ${HASH_BYTES}`)
    sink.raw(hash)
  },
  read: (reader) => taken(reader, HASH_BYTES),
}

const HASH_BYTES = 32

/** Text as UTF-8, behind the number of its bytes. */
export const TEXT: Field<string> = {
  write: (sink, value) => writeBytes(sink, encodeUtf8(value)),
  read: (reader) => decodeUtf8(readBytes(reader)),
}

/** {@link TEXT} that is mostly the same as the one before, as the topics of a digest are: it is converted once. */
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
      const bytes = taken(reader, length).slice() // a view would hold its packet
      read = { text: decodeUtf8(bytes), bytes }
      return read.text
    },
  }
}

/** Several, behind their number. @param most more are no honest message's */
export function list<T>(of: Field<T>, most: number): Field<readonly T[]> {
  return {
    write(sink, values, addresses) {
      writeUint(sink, values.length)
      for (const value of values) of.write(sink, value, addresses)
    },
    read(reader, addresses) {
      const count = readUint(reader)
      if (count > most) throw new WireError('ERR_TOO_LARGE', `${count} items where ${most} are the most`)
      const values: T[] = []
      while (values.length < count) values.push(of.read(reader, addresses))
      return values
    },
  }
}

/** What may be left out: behind a byte that says whether it is there. */
export function optional<T>(of: Field<T>): Field<T | undefined> {
  return {
    write(sink, value, addresses) {
      FLAG.write(sink, value !== undefined, addresses)
      if (value !== undefined) of.write(sink, value, addresses)
    },
    read: (reader, addresses) => (FLAG.read(reader, addresses) ? of.read(reader, addresses) : undefined),
  }
}

/** A record: its fields one after the other, without names. What is undefined is left out when it is read. */
export function record<T extends object>(fields: { readonly [K in keyof T]-?: Field<T[K]> }): Field<T> {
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

function writeUint(sink: Sink, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`${value} is no integer in [0, 2^53)`)
  let rest = value
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) sink.byte((rest % 0x80) | 0x80)
  sink.byte(rest)
}

/**
 * No greater one is believed: whoever counts on from a number that he was sent would soon have one that cannot be written.
 * What is drawn at random is as good as never so great.
 */
const GREATEST = Number.MAX_SAFE_INTEGER - 0x100000

function readUint(reader: VarintReader): number {
  const value = reader.next()
  if (Number.isNaN(value)) throw truncated()
  if (value > GREATEST) throw new WireError('ERR_OUT_OF_RANGE', `${value} leaves no room to count on`)
  return value
}

function writeBytes(sink: Sink, bytes: Uint8Array): void {
  writeUint(sink, bytes.length)
  sink.raw(bytes)
}

function readBytes(reader: VarintReader): Uint8Array {
  return taken(reader, readUint(reader))
}

function taken(reader: VarintReader, length: number): Uint8Array {
  const bytes = reader.take(length)
  if (bytes === undefined) throw truncated()
  return bytes
}
