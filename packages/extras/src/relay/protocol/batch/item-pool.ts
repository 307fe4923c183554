import { BoundedMap } from 'hearsay-common'
import { HASH_BYTES, type Hash, idFromDigest } from '../content-id.ts'

/** An item with its hash. */
export interface HashedItem {
  readonly hash: Uint8Array
  readonly item: Uint8Array
}

/** Received items that may appear in a future batch. The oldest are evicted first. */
export class ItemPool {
  readonly #hash: Hash
  readonly #maxBytes: number
  readonly #items: BoundedMap<number, HashedItem>
  #bytes = 0

  constructor(hash: Hash, maxItems: number, maxBytes: number) {
    this.#hash = hash
    this.#maxBytes = maxBytes
    this.#items = new BoundedMap(maxItems)
  }

  get size(): number {
    return this.#items.size
  }

  /** The total size of the items, in bytes. */
  get bytes(): number {
    return this.#bytes
  }

  has(item: Uint8Array): boolean {
    return this.#items.has(idFromDigest(this.#hash(item)))
  }

  items(): Iterable<HashedItem> {
    return this.#items.values()
  }

  add(item: Uint8Array): void {
    const hash = this.#hash(item).slice(0, HASH_BYTES)
    const key = idFromDigest(hash)
    if (this.#items.has(key)) return
    this.#bytes += item.length
    const evicted = this.#items.set(key, { hash, item })
    this.#bytes -= evicted?.item.length ?? 0
    for (const oldest of this.#items.keys()) {
      if (this.#bytes <= this.#maxBytes) break
      this.#remove(oldest)
    }
  }

  remove(item: Uint8Array): void {
    this.#remove(idFromDigest(this.#hash(item)))
  }

  #remove(key: number): void {
    this.#bytes -= this.#items.get(key)?.item.length ?? 0
    this.#items.delete(key)
  }
}
