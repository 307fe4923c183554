import type { RecordStorage, StorageWrite } from '../../../../core/record-storage.ts'
import { BLOCK_CAPACITY, RecordBlock } from './record-block.ts'
import { RecordHeap } from './record-heap.ts'
import { insertAt, SortedKeys } from './sorted-keys.ts'

/** Two neighboring blocks are merged if they have at most this many keys together. */
const MAX_MERGED_KEYS = BLOCK_CAPACITY / 2

/** Keeps records in memory for the lifetime of the process. The index consists of sorted blocks of keys. */
export class MemoryStorage implements RecordStorage {
  readonly #heap = new RecordHeap()
  readonly #blocks: RecordBlock[] = [new RecordBlock(this.#heap)]
  /** The lowest key that belongs in each block but the first. */
  readonly #bounds = new SortedKeys()
  /** The block that was compacted last. */
  #compacted = 0

  get(key: string): Uint8Array | undefined {
    const block = this.#block(this.#numberOf(key))
    const index = block.search(key)
    return index < 0 ? undefined : this.#heap.recordAt(block.addressAt(index))
  }

  *entries(from: string): Iterable<readonly [key: string, record: Uint8Array]> {
    const first = this.#numberOf(from)
    const found = this.#block(first).search(from)
    let index = found < 0 ? ~found : found
    for (let number = first; number < this.#blocks.length; number++, index = 0)
      for (const block = this.#block(number); index < block.size; index++) {
        const address = block.addressAt(index)
        yield [this.#heap.keyAt(address), this.#heap.recordAt(address)]
      }
  }

  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    for (const row of batch) {
      if (row[1] === undefined) this.delete(row[0])
      else this.set(row[0], row[1])
    }
    onDurable()
  }

  /** Stores a copy of one record. Returns whether the key is new. */
  set(key: string, record: Uint8Array): boolean {
    const number = this.#numberOf(key)
    const block = this.#block(number)
    const index = block.search(key)
    const address = this.#heap.add(key, record)
    if (index >= 0) {
      const replaced = block.addressAt(index)
      block.replace(index, address)
      this.#release(replaced)
    } else if (block.size < BLOCK_CAPACITY) block.insert(~index, key, address)
    else this.#splitAndInsert(number, ~index, key, address)
    return index < 0
  }

  /** Removes one record, if it exists. */
  delete(key: string): void {
    const number = this.#numberOf(key)
    const block = this.#block(number)
    const index = block.search(key)
    if (index < 0) return
    const address = block.addressAt(index)
    block.remove(index)
    this.#release(address)
    this.#mergeIfSmall(number)
    this.#mergeIfSmall(number - 1)
  }

  /** Releases a record's memory. While the heap is sparse, each call also compacts one block, which spreads that cost. */
  #release(address: number): void {
    this.#heap.release(address)
    if (!this.#heap.isSparse) return
    this.#compacted = (this.#compacted + 1) % this.#blocks.length
    this.#block(this.#compacted).compact()
  }

  /** A key above all others starts an empty block, so that ascending keys leave full blocks behind. */
  #splitAndInsert(number: number, index: number, key: string, address: number): void {
    const block = this.#block(number)
    const isHighest = index === BLOCK_CAPACITY && number === this.#blocks.length - 1
    const start = isHighest ? BLOCK_CAPACITY : BLOCK_CAPACITY / 2
    const next = block.split(start)
    if (index < start) block.insert(index, key, address)
    else next.insert(index - start, key, address)
    this.#bounds.insert(number, this.#heap.keyAt(next.addressAt(0)))
    insertAt(this.#blocks, number + 1, next)
  }

  /** Merges a block with the following one, if both are small or one is empty. */
  #mergeIfSmall(number: number): void {
    const block = this.#blocks[number]
    const next = this.#blocks[number + 1]
    if (block === undefined || next === undefined) return
    if (block.size > 0 && next.size > 0 && block.size + next.size > MAX_MERGED_KEYS) return
    block.absorb(next)
    this.#blocks.splice(number + 1, 1)
    this.#bounds.remove(number)
  }

  #numberOf(key: string): number {
    return this.#bounds.floor(key) + 1
  }

  #block(number: number): RecordBlock {
    return this.#blocks[number] as RecordBlock
  }
}
