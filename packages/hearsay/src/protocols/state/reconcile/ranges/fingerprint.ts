import { sha256 } from '../../../../base/sha256.ts'
import type { ItemSet } from '../items/item-set.ts'
import { wordsToBytes } from '../words.ts'
import { bigEndianVarint } from './varint.ts'

/** Bytes of a fingerprint. */
export const FINGERPRINT_BYTES = 16

/** Negentropy's fingerprint of the items [from, to): the first half of SHA-256 over the sum of their ids and their count. */
export function fingerprint(set: ItemSet, from: number, to: number): Uint8Array {
  const input = Uint8Array.of(...wordsToBytes(set.sum(from, to)), ...bigEndianVarint(to - from))
  return sha256(input).subarray(0, FINGERPRINT_BYTES)
}
