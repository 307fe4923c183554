import type { RecordStorage, StorageWrite } from '../../../../core/record-storage.ts'
import { RecordHeap } from './record-heap.ts'
import { insertAt, SortedKeys } from './sorted-keys.ts'

/** A block with more than this many keys is split. */
const MAX_BLOCK_KEYS = 128
/** A block with fewer than this many keys is merged with a neighbor. */
const MIN_BLOCK_KEYS = 24

/** A sorted run of keys, and the addresses of their records in the heap. */
interface Block {
  readonly sorted: SortedKeys
  readonly addresses: number[]
}

/** Keeps records in memory for the lifetime of the process. The index consists of sorted blocks of keys. */
export class MemoryStorage implements RecordStorage {
  readonly #heap = new RecordHeap()
  readonly #blocks: Block[] = [{ sorted: new SortedKeys(), addresses: [] }]
  /** The lowest key that belongs in each block but the first. */
  readonly #bounds = new SortedKeys()
  /** The block that was compacted last. */
  #compacted = 0

  get(key: string): Uint8Array | undefined {
    const { sorted, addresses } = this.#block(this.#numberOf(key))
    const index = sorted.floor(key)
    return index >= 0 && sorted.keys[index] === key ? this.#heap.get(addresses[index] as number) : undefined
  }

  *entries(from: string): Iterable<readonly [key: string, record: Uint8Array]> {
    const first = this.#numberOf(from)
    for (let number = first; number < this.#blocks.length; number++) {
      const { sorted, addresses } = this.#block(number)
      const { keys } = sorted
      let index = number === first ? sorted.floor(from) : -1
      if (index < 0 || keys[index] !== from) index++
      for (; index < keys.length; index++) yield [keys[index] as string, this.#heap.get(addresses[index] as number)]
    }
  }

  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    for (const [key, record] of batch) {
      if (record === undefined) this.delete(key)
      else this.set(key, record)
    }
    onDurable()
  }

  /** Stores a copy of one record. Returns whether the key is new. */
  set(key: string, record: Uint8Array): boolean {
    const number = this.#numberOf(key)
    const { sorted, addresses } = this.#block(number)
    const index = sorted.floor(key)
    const address = this.#heap.add(record)
    if (index >= 0 && sorted.keys[index] === key) {
      const replaced = addresses[index] as number
      addresses[index] = address
      this.#release(replaced)
      return false
    }
    sorted.insert(index + 1, key)
    insertAt(addresses, index + 1, address)
    if (addresses.length > MAX_BLOCK_KEYS) this.#rebalance(number, 1)
    return true
  }

  /** Removes one record, if it exists. */
  delete(key: string): void {
    const number = this.#numberOf(key)
    const { sorted, addresses } = this.#block(number)
    const index = sorted.floor(key)
    if (index < 0 || sorted.keys[index] !== key) return
    sorted.remove(index)
    this.#release(addresses.splice(index, 1)[0] as number)
    if (addresses.length < MIN_BLOCK_KEYS && this.#blocks.length > 1) this.#rebalance(Math.max(0, number - 1), 2)
  }

  /** Releases a record's memory. While the heap is sparse, each call also compacts one block, which spreads that cost. */
  #release(address: number): void {
    this.#heap.release(address)
    if (!this.#heap.isSparse) return
    this.#compacted = (this.#compacted + 1) % this.#blocks.length
    this.#heap.compact(this.#block(this.#compacted).addresses)
  }

  /** Rebuilds `count` blocks as one block. Splits the result in half if it is too large. */
  #rebalance(first: number, count: 1 | 2): void {
    const left = this.#block(first)
    const right = count === 2 ? this.#block(first + 1) : undefined
    const keys = left.sorted.keys.concat(right?.sorted.keys ?? [])
    const addresses = left.addresses.concat(right?.addresses ?? [])
    const middle = keys.length > MAX_BLOCK_KEYS ? keys.length >> 1 : keys.length
    const part = (start: number, end: number): Block => ({
      sorted: new SortedKeys(keys.slice(start, end)),
      addresses: addresses.slice(start, end),
    })
    if (right !== undefined) this.#bounds.remove(first)
    this.#blocks.splice(first, count, part(0, middle))
    if (middle === keys.length) return
    this.#bounds.insert(first, keys[middle] as string)
    insertAt(this.#blocks, first + 1, part(middle, keys.length))
  }

  #numberOf(key: string): number {
    return this.#bounds.floor(key) + 1
  }

  #block(number: number): Block {
    return this.#blocks[number] as Block
  }
}
