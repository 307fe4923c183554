import type { StorageWrite } from '../../core/record-storage.ts'
import { keyEncoder } from './lmdb-codec.ts'

/** A change of an LMDB file. A string is the key of a record, and bytes are a key of the file's own. */
export type FileWrite = readonly [key: string | Uint8Array, value: Uint8Array | undefined]

/** The length that marks a deleted key. */
export const DELETED = -1
const HEADER_BYTES = 8

/**
 * Copies writes into one buffer. Each write has the lengths of its key and value, as 32-bit big-endian integers, and
 * then their bytes. The journal stores this format, so a change needs a new layout.
 */
export function pack(writes: readonly FileWrite[]): Uint8Array<ArrayBuffer> {
  let maxLength = 0
  for (const [key, value] of writes) maxLength += HEADER_BYTES + 1 + 3 * key.length + (value?.length ?? 0)
  const bytes = new Uint8Array(maxLength)
  const view = new DataView(bytes.buffer)
  let at = 0
  for (const [key, value] of writes) {
    const keyEnd = keyEncoder.writeKey(key, bytes, at + HEADER_BYTES)
    view.setInt32(at, keyEnd - at - HEADER_BYTES)
    view.setInt32(at + 4, value?.length ?? DELETED)
    if (value !== undefined) bytes.set(value, keyEnd)
    at = keyEnd + (value?.length ?? 0)
  }
  return bytes.subarray(0, at)
}

/** Yields the writes that {@link pack} was given, whose keys must be strings. @throws {RangeError} If they are cut off. */
export function* unpack(bytes: Uint8Array): Generator<StorageWrite> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let at = 0; at < bytes.length; ) {
    const keyEnd = at + HEADER_BYTES + view.getUint32(at)
    const length = view.getInt32(at + 4)
    const end = keyEnd + Math.max(0, length)
    if (end > bytes.length) throw new RangeError('its journal is truncated')
    const key = keyEncoder.readKey(bytes, at + HEADER_BYTES, keyEnd)
    yield [key, length === DELETED ? undefined : bytes.subarray(keyEnd, end)]
    at = end
  }
}
