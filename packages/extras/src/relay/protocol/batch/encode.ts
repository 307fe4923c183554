import type { Hash } from '../content-id.ts'
import type { Batch, CompactForm, PrefilledItem } from './batch.ts'
import { ShortIds } from './short-ids.ts'

/** The parameters of {@link compactForm}. */
export interface CompactRules {
  readonly hash: Hash
  readonly shortIdBytes: number
  readonly maxPrefilledBytes: number
  readonly random: () => number
}

/**
 * Encodes a batch with short ids, trying a few nonces to avoid collisions.
 *
 * @param unpooled - Indexes of items that receivers probably lack. These items are included in full, up to
 *   `maxPrefilledBytes`.
 */
export function compactForm(batch: Batch, unpooled: readonly number[], rules: CompactRules): CompactForm {
  const prefilled = prefill(batch, unpooled, rules.maxPrefilledBytes)
  const prefilledIndexes = new Set(prefilled.map(({ index }) => index))
  const hashes = batch.items.filter((_, i) => !prefilledIndexes.has(i)).map((item) => rules.hash(item).subarray(0, 32))
  for (let tries = 1; ; tries++) {
    const nonce = (BigInt(rules.random()) << 32n) | BigInt(rules.random())
    const shortIds = new ShortIds(rules.hash, batch.header, nonce, rules.shortIdBytes)
    const ids = hashes.map((hash) => shortIds.of(hash))
    if (new Set(ids).size < ids.length && tries < MAX_TRIES) continue
    return { header: batch.header, nonce, shortIds: shortIds.write(ids), prefilled }
  }
}

function prefill({ items }: Batch, unpooled: readonly number[], maxBytes: number): PrefilledItem[] {
  let remainingBytes = maxBytes
  const prefilled: PrefilledItem[] = []
  for (const index of unpooled) {
    const item = items[index] as Uint8Array
    if (item.length > remainingBytes) continue
    remainingBytes -= item.length
    prefilled.push({ index, item })
  }
  return prefilled
}

/**
 * The maximum number of nonces to try when short ids collide. With 6-byte ids and 10^4 items, one batch in five million
 * needs a second nonce.
 */
const MAX_TRIES = 8
