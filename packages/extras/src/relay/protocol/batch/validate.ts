import { HASH_BYTES } from '../content-id.ts'
import { type Batch, type CompactForm, sizeOfItems } from './batch.ts'
import type { BatchOptions } from './options.ts'

/** Returns whether a header has a valid size. */
export function isValidHeader(header: Uint8Array, { maxHeaderBytes }: BatchOptions): boolean {
  return header.length >= HASH_BYTES && header.length <= HASH_BYTES + maxHeaderBytes
}

/** Returns whether a batch is within the size limits. */
export function isValidBatch({ header, items }: Batch, options: BatchOptions): boolean {
  return isValidHeader(header, options) && areValidItems(items, options)
}

/** Returns whether the items are within the count and size limits of a batch. */
export function areValidItems(items: readonly Uint8Array[], { maxItems, maxBatchBytes }: BatchOptions): boolean {
  return items.length <= maxItems && sizeOfItems(items) <= maxBatchBytes
}

/** Returns whether a compact batch is within the limits and has valid prefilled indexes. */
export function isValidCompactForm(form: CompactForm, options: BatchOptions): boolean {
  const shortIdCount = form.shortIds.length / options.shortIdBytes
  const size = shortIdCount + form.prefilled.length
  if (!isValidHeader(form.header, options) || !Number.isInteger(shortIdCount) || size > options.maxItems) return false
  if (form.nonce < 0n || form.nonce >= 1n << 64n) return false
  if (sizeOfItems(form.prefilled.map(({ item }) => item)) > options.maxBatchBytes) return false
  return areValidIndexes(
    form.prefilled.map(({ index }) => index),
    size,
  )
}

/** Returns whether the indexes are strictly ascending integers below `size`. */
export function areValidIndexes(indexes: readonly number[], size: number): boolean {
  if (indexes.length > size) return false
  let last = -1
  for (const index of indexes) {
    if (!Number.isInteger(index) || index <= last || index >= size) return false
    last = index
  }
  return true
}
