import { ByteReader, type ByteWriter, DecodeError, murmur3, wordAt } from 'hearsay-common'

/** The size of the checksum at the end of every stored value. */
export const CHECKSUM_BYTES = 8

const hash = new Int32Array(2)

/** Overwrites the last {@link CHECKSUM_BYTES} bytes with the checksum of the preceding bytes. */
export function writeChecksum(bytes: Uint8Array): void {
  const end = bytes.length - CHECKSUM_BYTES
  murmur3(bytes, end, hash)
  for (let i = 0; i < CHECKSUM_BYTES; i++) bytes[end + i] = (hash[i >> 2] as number) >>> (8 * (i & 3))
}

/** Returns whether the bytes end with their checksum. */
export function hasChecksum(bytes: Uint8Array): boolean {
  const end = bytes.length - CHECKSUM_BYTES
  if (end <= 0) return false
  murmur3(bytes, end, hash)
  return wordAt(bytes, end) === hash[0] && wordAt(bytes, end + 4) === hash[1]
}

/** Returns the low 52 bits of the trailing checksum. With 52 bits, adding two checksums cannot lose precision. */
export function checksumOf(bytes: Uint8Array): number {
  const end = bytes.length - CHECKSUM_BYTES
  return (wordAt(bytes, end + 4) & 0xfffff) * 0x100000000 + (wordAt(bytes, end) >>> 0)
}

/** Returns a writer's bytes, followed by their checksum. */
export function withChecksum(writer: ByteWriter): Uint8Array {
  writer.raw(new Uint8Array(CHECKSUM_BYTES))
  const bytes = writer.toBytes()
  writeChecksum(bytes)
  return bytes
}

/** Decodes the output of {@link withChecksum}. Returns undefined if it is corrupt. */
export function readChecked<T>(bytes: Uint8Array, read: (reader: ByteReader) => T): T | undefined {
  if (!hasChecksum(bytes)) return undefined
  try {
    return read(new ByteReader(bytes.subarray(0, -CHECKSUM_BYTES)))
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}
