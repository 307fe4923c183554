import { DecodeError } from 'hearsay-common'
import { crc32 } from './frame/crc32.ts'

const CHECKSUM_BYTES = 4

/** Returns `bytes` followed by their CRC-32, as a row to store on disk. */
export function withChecksum(bytes: Uint8Array): Uint8Array {
  const row = new Uint8Array(bytes.length + CHECKSUM_BYTES)
  row.set(bytes)
  new DataView(row.buffer).setUint32(bytes.length, crc32(bytes))
  return row
}

/** Verifies a row's checksum, and returns the row without the checksum. @throws {DecodeError} */
export function verified(row: Uint8Array | undefined, label: string): Uint8Array {
  if (row === undefined) throw new DecodeError(`${label} is missing`, 0)
  const end = row.length - CHECKSUM_BYTES
  if (end < 0 || new DataView(row.buffer, row.byteOffset).getUint32(end) !== crc32(row.subarray(0, end)))
    throw new DecodeError(`${label} has a wrong checksum`, 0)
  return new Uint8Array(row.buffer, row.byteOffset, end) // `slice` would not copy from a Buffer
}
