/**
 * Items per block. A full block is split in half, so an insertion shifts about half a block and rarely the block list.
 */
const BLOCK = 512

/** A sorted set stored in blocks, so that lookups, insertions and deletions stay cheap at any size. */
export class SortedList<T> {
  readonly #compare: (a: T, b: T) => number
  /** No block is ever empty. */
  readonly #blocks: T[][] = []

  /** @param compare - Must return 0 only for identical items. */
  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare
  }

  /** The smallest item. */
  get first(): T | undefined {
    return this.#blocks[0]?.[0]
  }

  /** Adds an item and returns whether it was new. */
  add(item: T): boolean {
    const number = this.#blockIndex(item)
    const block = (this.#blocks[number] ??= [])
    const index = this.#indexIn(block, item)
    if (index < block.length && this.#compare(block[index] as T, item) === 0) return false
    block.splice(index, 0, item)
    if (block.length === BLOCK) this.#blocks.splice(number + 1, 0, block.splice(BLOCK / 2))
    return true
  }

  /** Removes an item and returns whether it existed. */
  delete(item: T): boolean {
    const number = this.#blockIndex(item)
    const block = this.#blocks[number] ?? []
    const index = this.#indexIn(block, item)
    if (index === block.length || this.#compare(block[index] as T, item) !== 0) return false
    block.splice(index, 1)
    if (block.length === 0) this.#blocks.splice(number, 1)
    return true
  }

  /** Yields the items not less than `item`, in order. The list must not be modified during iteration. */
  *from(item: T): Generator<T> {
    for (let number = this.#blockIndex(item); number < this.#blocks.length; number++) {
      const block = this.#blocks[number] as T[]
      for (let index = this.#indexIn(block, item); index < block.length; index++) yield block[index] as T
    }
  }

  /** Returns the index of the last block whose first item is not greater than `item`, or 0. */
  #blockIndex(item: T): number {
    return Math.max(0, firstWhere(this.#blocks.length, (i) => this.#compare(this.#blocks[i]?.[0] as T, item) > 0) - 1)
  }

  #indexIn(block: readonly T[], item: T): number {
    return firstWhere(block.length, (i) => this.#compare(block[i] as T, item) >= 0)
  }
}

/** Binary search: returns the first index below `count` for which the predicate is true, or `count`. */
function firstWhere(count: number, predicate: (i: number) => boolean): number {
  let [low, high] = [0, count]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (predicate(middle)) high = middle
    else low = middle + 1
  }
  return low
}
