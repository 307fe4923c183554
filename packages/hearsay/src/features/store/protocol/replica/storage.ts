import type { RecordStorage, StorageWrite } from '../../../../core/record-storage.ts'
import { RecordBlock, upperBound } from './record-block.ts'

/** A block with more keys is split. */
const MAX_BLOCK_KEYS = 128
/** A block with fewer keys is merged with a neighbor, unless it is the last and is not empty. */
const MIN_BLOCK_KEYS = 24

/** Keeps records in memory for the lifetime of the process, packed into sorted blocks. */
export class MemoryStorage implements RecordStorage {
  readonly #blocks = [new RecordBlock()]
  /** The lowest key that belongs in each block. */
  readonly #bounds = ['']

  get(key: string): Uint8Array | undefined {
    return this.#block(this.#blockIndex(key)).get(key)
  }

  *entries(from: string): Iterable<readonly [key: string, record: Uint8Array]> {
    const first = this.#blockIndex(from)
    for (let number = first; number < this.#blocks.length; number++) {
      const block = this.#block(number)
      for (let index = number === first ? block.lowerBound(from) : 0; index < block.size; index++)
        yield [block.keyAt(index), block.recordAt(index)]
    }
  }

  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    for (const [key, record] of batch) {
      if (record === undefined) this.delete(key)
      else this.set(key, record)
    }
    onDurable()
  }

  /** Stores a copy of one record. */
  set(key: string, record: Uint8Array): void {
    const number = this.#blockIndex(key)
    const block = this.#block(number)
    block.set(key, record)
    if (block.size <= MAX_BLOCK_KEYS) return
    const isAscending = number === this.#blocks.length - 1 && block.keyAt(block.size - 1) === key
    this.#insertAfter(number, isAscending ? block.splitTail() : block.split())
  }

  /** Removes one record, if it exists. */
  delete(key: string): void {
    const number = this.#blockIndex(key)
    const block = this.#block(number)
    block.delete(key)
    const minKeys = number === this.#blocks.length - 1 ? 1 : MIN_BLOCK_KEYS
    if (block.size >= minKeys || this.#blocks.length === 1) return
    const left = Math.max(0, number - 1)
    this.#block(left).append(this.#block(left + 1))
    this.#blocks.splice(left + 1, 1)
    this.#bounds.splice(left + 1, 1)
    if (this.#block(left).size > MAX_BLOCK_KEYS) this.#insertAfter(left, this.#block(left).split())
  }

  #insertAfter(number: number, right: RecordBlock): void {
    this.#blocks.splice(number + 1, 0, right)
    this.#bounds.splice(number + 1, 0, right.keyAt(0))
  }

  #blockIndex(key: string): number {
    return upperBound(this.#bounds, key) - 1
  }

  #block(number: number): RecordBlock {
    return this.#blocks[number] as RecordBlock
  }
}
