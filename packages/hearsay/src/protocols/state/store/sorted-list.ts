/** Items of a block; a full one is halved. Adding one moves half a block and, seldom, the list of blocks. */
const BLOCK = 512

/** Items in order, each once. Finding, adding and deleting one costs little, however many there are. */
export class SortedList<T> {
  readonly #compare: (a: T, b: T) => number
  /** None is empty. */
  readonly #blocks: T[][] = []

  /** @param compare 0 only for items that are the same one */
  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare
  }

  /** The least item. */
  get first(): T | undefined {
    return this.#blocks[0]?.[0]
  }

  /** @returns whether it was missing */
  add(item: T): boolean {
    const number = this.#blockOf(item)
    const block = (this.#blocks[number] ??= [])
    const place = this.#placeIn(block, item)
    if (place < block.length && this.#compare(block[place] as T, item) === 0) return false
    block.splice(place, 0, item)
    if (block.length === BLOCK) this.#blocks.splice(number + 1, 0, block.splice(BLOCK / 2))
    return true
  }

  /** @returns whether it was there */
  delete(item: T): boolean {
    const number = this.#blockOf(item)
    const block = this.#blocks[number] ?? []
    const place = this.#placeIn(block, item)
    if (place === block.length || this.#compare(block[place] as T, item) !== 0) return false
    block.splice(place, 1)
    if (block.length === 0) this.#blocks.splice(number, 1)
    return true
  }

  /** All that are not less than an item, in order. The list must not change meanwhile. */
  *from(item: T): Generator<T> {
    for (let number = this.#blockOf(item); number < this.#blocks.length; number++) {
      const block = this.#blocks[number] as T[]
      for (let place = this.#placeIn(block, item); place < block.length; place++) yield block[place] as T
    }
  }

  /** The last block that begins with no greater item, or the first one. */
  #blockOf(item: T): number {
    return Math.max(0, firstWhere(this.#blocks.length, (i) => this.#compare(this.#blocks[i]?.[0] as T, item) > 0) - 1)
  }

  #placeIn(block: readonly T[], item: T): number {
    return firstWhere(block.length, (i) => this.#compare(block[i] as T, item) >= 0)
  }
}

/** The first number below `count` from which on something holds, or `count`. */
function firstWhere(count: number, holds: (i: number) => boolean): number {
  let [low, high] = [0, count]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (holds(middle)) high = middle
    else low = middle + 1
  }
  return low
}
