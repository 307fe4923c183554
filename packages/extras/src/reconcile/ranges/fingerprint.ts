import { sha256 } from 'hearsay/core'
import type { ItemSet } from '../items/item-set.ts'
import { wordsToBytes } from '../words.ts'
import { bigEndianVarint } from './varint.ts'

/** The length of a fingerprint in bytes. */
export const FINGERPRINT_BYTES = 16

/**
 * Returns Negentropy's fingerprint of the items in the range [from, to). It is the first 16 bytes of SHA-256(sum of
 * ids, item count).
 */
export function fingerprint(set: ItemSet, from: number, to: number): Uint8Array {
  const input = Uint8Array.of(...wordsToBytes(set.sum(from, to)), ...bigEndianVarint(to - from))
  return sha256(input).subarray(0, FINGERPRINT_BYTES)
}
