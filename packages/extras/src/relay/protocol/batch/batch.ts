import { contentId, HASH_BYTES, type Hash } from '../content-id.ts'

/** An ordered list of items, plus a header that contains a hash of the items. */
export interface Batch {
  /** The root hash of the items, followed by the application's header. */
  readonly header: Uint8Array
  readonly items: readonly Uint8Array[]
}

/** An item sent in full, with its index in the batch. */
export interface PrefilledItem {
  readonly index: number
  readonly item: Uint8Array
}

/** A batch in which most items are replaced by short ids. */
export interface CompactForm {
  readonly header: Uint8Array
  /** A 64-bit salt for the short ids, so that each sender's short ids are different. */
  readonly nonce: bigint
  /** The short ids of the items that are not sent in full. The ids are in batch order. */
  readonly shortIds: Uint8Array
  /** The items that are sent in full, in ascending order of index. */
  readonly prefilled: readonly PrefilledItem[]
}

/** Returns the root hash: the hash of the concatenated item hashes. */
function rootHash(hash: Hash, items: readonly Uint8Array[]): Uint8Array {
  const hashes = new Uint8Array(items.length * HASH_BYTES)
  for (const [i, item] of items.entries()) hashes.set(hash(item).subarray(0, HASH_BYTES), i * HASH_BYTES)
  return hash(hashes).slice(0, HASH_BYTES)
}

/** Creates a batch from the application's header and items. */
export function createBatch(hash: Hash, header: Uint8Array, items: readonly Uint8Array[]): Batch {
  const fullHeader = new Uint8Array(HASH_BYTES + header.length)
  fullHeader.set(rootHash(hash, items))
  fullHeader.set(header, HASH_BYTES)
  return { header: fullHeader, items }
}

/** Returns whether the items match the root hash in the header. */
export function matchesHeader(hash: Hash, { header, items }: Batch): boolean {
  return rootHash(hash, items).every((byte, i) => byte === header[i])
}

/** Returns the id of a batch. */
export function batchId(hash: Hash, header: Uint8Array): number {
  return contentId(hash, header)
}

/** Returns the application's part of a header. */
export function applicationHeader(header: Uint8Array): Uint8Array {
  return header.subarray(HASH_BYTES)
}

/** Returns the total size of the items, in bytes. */
export function sizeOfItems(items: readonly Uint8Array[]): number {
  return items.reduce((sum, item) => sum + item.length, 0)
}
