/** A function that returns the CRC-32 of its input as a uint32. */
export type Crc32 = (bytes: Uint8Array) => number

let native: Crc32 | undefined

/**
 * Returns the CRC-32 (IEEE 802.3, as in zlib) of `bytes[start, end)` as a uint32. Uses the native implementation if one
 * is installed.
 */
export function crc32(bytes: Uint8Array, start = 0, end: number = bytes.length): number {
  return native === undefined || end - start < MIN_NATIVE_BYTES
    ? portableCrc32(bytes, start, end)
    : native(bytes.subarray(start, end))
}

/**
 * Replaces the CRC-32 implementation for the whole process. `faster` must return the same checksums as the built-in
 * implementation.
 */
export function setCrc32(faster: Crc32): void {
  native = faster
}

/** The minimum input size for the native CRC-32. For shorter input, the call overhead outweighs the gain. */
const MIN_NATIVE_BYTES = 200

/** The portable JavaScript implementation. */
function portableCrc32(bytes: Uint8Array, start: number, end: number): number {
  let crc = -1
  let at = start
  for (; at + 4 <= end; at += 4) {
    // Slicing-by-4 (Kounavis and Berry, 2005): four independent table lookups per word.
    crc ^=
      (bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24)
    crc =
      (TABLES[768 + (crc & 255)] as number) ^
      (TABLES[512 + ((crc >>> 8) & 255)] as number) ^
      (TABLES[256 + ((crc >>> 16) & 255)] as number) ^
      (TABLES[crc >>> 24] as number)
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ (TABLES[(crc ^ (bytes[at] as number)) & 255] as number)
  return ~crc >>> 0
}

/** Four tables of 256 entries. Table k gives the CRC of a byte followed by k zero bytes. */
const TABLES: Int32Array = makeTables()

function makeTables(): Int32Array {
  const tables = new Int32Array(1024)
  for (let i = 0; i < 256; i++) {
    let crc = i
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0)
    tables[i] = crc
  }
  for (let i = 256; i < 1024; i++) {
    const before = tables[i - 256] as number
    tables[i] = (before >>> 8) ^ (tables[before & 255] as number)
  }
  return tables
}
