/**
 * Immutable bytes on their way from a caller to the copies of a shard. A few bytes are **packed** into a string with one
 * character per byte: that is one allocation on the heap, and a third of the memory of a `Uint8Array`.
 */
import { ByteReader, ByteWriter, decodeLatin1, Slab, writeLatin1 } from 'hearsay-common'

/** A string with one character per byte, or an array that never changes. */
export type Packed = string | Uint8Array

/** The longest value that is packed into a string. */
export const MAX_PACKED_BYTES = 2048

const SLAB = new Slab()
const UNPACKED = new Uint8Array(MAX_PACKED_BYTES)
const WRITER = new ByteWriter(undefined, 256)

/** Returns a copy of some bytes. */
export function pack(bytes: Uint8Array): Packed {
  return bytes.length <= MAX_PACKED_BYTES ? decodeLatin1(bytes) : SLAB.copy(bytes)
}

/** Returns the bytes, which must not be modified. */
export function unpack(packed: Packed): Uint8Array {
  if (typeof packed !== 'string') return packed
  const bytes = new Uint8Array(packed.length)
  writeLatin1(packed, bytes, 0)
  return bytes
}

/** Like {@link unpack}, but the result is valid only until the next call of this function or of {@link readerOf}. */
export function unpackBriefly(packed: Packed): Uint8Array {
  if (typeof packed !== 'string' || packed.length > MAX_PACKED_BYTES) return unpack(packed)
  writeLatin1(packed, UNPACKED, 0)
  return UNPACKED.subarray(0, packed.length)
}

/** Returns a reader that is valid for as long as the result of {@link unpackBriefly}. */
export function readerOf(packed: string): ByteReader {
  if (packed.length > MAX_PACKED_BYTES) return new ByteReader(unpack(packed))
  writeLatin1(packed, UNPACKED, 0)
  return new ByteReader(UNPACKED, Number.POSITIVE_INFINITY, packed.length)
}

/** Returns an empty writer, which is valid until the next call. Take its result with `toLatin1()`. */
export function briefWriter(): ByteWriter {
  return WRITER.clear()
}

/** Writes the length and the bytes. */
export function writePacked(into: ByteWriter, packed: Packed): void {
  into.integer(packed.length)
  if (typeof packed === 'string') into.latin1(packed)
  else into.raw(packed)
}

/** The inverse of {@link writePacked}. A long value is a view of the input. @throws {DecodeError} */
export function readPacked(from: ByteReader, maxLength: number): Packed {
  const length = from.integer('the length of a value', 0, maxLength)
  return length <= MAX_PACKED_BYTES ? from.latin1('a value', length) : from.raw('a value', length)
}
