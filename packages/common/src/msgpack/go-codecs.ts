import { NO_BYTES, type MsgpackReader } from './reader.ts'
import type { Sink } from './sink.ts'

/** Encodes and decodes the values of one Go type. */
export interface GoCodec<T> {
  /** The decoded value of an absent or nil field. It is shared and must not be modified. */
  readonly zero: T
  /** @throws WireError */
  read(reader: MsgpackReader): T
  write(sink: Sink, value: T): void
  /** Returns whether `value` counts as empty. An `omit-empty` field is not encoded when it is empty. */
  isEmpty(value: T): boolean
}

/** Go's uint8. */
export const u8: GoCodec<number> = unsigned(0xff)
/** Go's uint16. */
export const u16: GoCodec<number> = unsigned(0xffff)
/** Go's uint32. */
export const u32: GoCodec<number> = unsigned(0xffffffff)

/** Go's int and int64. Values beyond 2^53 are rounded to the nearest double. */
export const int: GoCodec<number> = {
  zero: 0,
  read: (reader) => reader.int(),
  write: (sink, value) => sink.int(value),
  isEmpty: (value) => value === 0,
}

/** The codec for a Lamport time. It is a uint64 in Go, but is limited here to 2^53 − 1. */
export const lamport: GoCodec<number> = {
  zero: 0,
  read: (reader) => reader.lamport(),
  write: (sink, value) => sink.int(value),
  isEmpty: (value) => value === 0,
}

/** Go's bool. */
export const bool: GoCodec<boolean> = {
  zero: false,
  read: (reader) => reader.bool(),
  write: (sink, value) => sink.bool(value),
  isEmpty: (value) => !value,
}

/** Go's float64. */
export const float: GoCodec<number> = {
  zero: 0,
  read: (reader) => reader.float(),
  write: (sink, value) => sink.float(value),
  isEmpty: (value) => value === 0,
}

/** Go's string. */
export const text: GoCodec<string> = {
  zero: '',
  read: (reader) => reader.text(),
  write: (sink, value) => sink.text(value),
  isEmpty: (value) => value === '',
}

/** Go's []byte. Decoding returns a copy. */
export const blob: GoCodec<Uint8Array> = {
  zero: NO_BYTES,
  read: (reader) => reader.blob(),
  write: (sink, value) => sink.blob(value),
  isEmpty: (value) => value.length === 0,
}

/** Like {@link blob}, but equal values may decode to one shared array. Do not modify that array. */
export const sharedBlob: GoCodec<Uint8Array> = { ...blob, read: (reader) => reader.blob(true) }

function unsigned(max: number): GoCodec<number> {
  return {
    zero: 0,
    read: (reader) => reader.uint(max),
    write: (sink, value) => sink.int(value),
    isEmpty: (value) => value === 0,
  }
}
