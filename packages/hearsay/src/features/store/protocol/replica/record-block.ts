import type { RecordHeap } from './record-heap.ts'
import { commonPrefixLength, headOf } from './sorted-keys.ts'

/** The most entries of a {@link RecordBlock}. */
export const BLOCK_CAPACITY = 128

/**
 * The addresses of consecutive entries in a {@link RecordHeap}, sorted by key. Like `SortedKeys`, it searches among the
 * heads of the keys, and reads a key only if its head is equal.
 */
export class RecordBlock {
  readonly #heap: RecordHeap
  /** Two numbers for each entry: its address, and its head. */
  readonly #slots = new Float64Array(2 * BLOCK_CAPACITY)
  #size = 0
  /** All keys start with this. It is undefined until a search needs the heads, which ascending keys never do. */
  #prefix: string | undefined

  constructor(heap: RecordHeap) {
    this.#heap = heap
  }

  get size(): number {
    return this.#size
  }

  addressAt(index: number): number {
    return this.#slots[2 * index] as number
  }

  /** @param address - An entry with the same key. */
  replace(index: number, address: number): void {
    this.#slots[2 * index] = address
  }

  /** Returns the index of a key. If the key is absent, returns the bitwise complement of the index where it belongs. */
  search(key: string): number {
    const heap = this.#heap
    const size = this.#size
    if (size === 0) return ~0
    if (this.#prefix === undefined && heap.compareKey(key, this.addressAt(size - 1)) > 0) return ~size
    const prefix = (this.#prefix ??= this.#computeHeads())
    if (!key.startsWith(prefix)) return key < prefix ? ~0 : ~size
    const head = headOf(key, prefix.length)
    let low = 0
    let high = size
    while (low < high) {
      const middle = (low + high) >>> 1
      const order = head - (this.#slots[2 * middle + 1] as number) || heap.compareKey(key, this.addressAt(middle))
      if (order === 0) return middle
      if (order < 0) high = middle
      else low = middle + 1
    }
    return ~low
  }

  /** The block must have room. */
  insert(index: number, key: string, address: number): void {
    const slots = this.#slots
    if (index < this.#size) slots.copyWithin(2 * index + 2, 2 * index, 2 * this.#size)
    this.#size++
    slots[2 * index] = address
    if (this.#prefix !== undefined && key.startsWith(this.#prefix))
      slots[2 * index + 1] = headOf(key, this.#prefix.length)
    else this.#prefix = undefined
  }

  remove(index: number): void {
    this.#slots.copyWithin(2 * index, 2 * index + 2, 2 * this.#size--)
  }

  /** Moves the entries from `start` on into a new block. */
  split(start: number): RecordBlock {
    const next = new RecordBlock(this.#heap)
    next.#slots.set(this.#slots.subarray(2 * start, 2 * this.#size))
    next.#size = this.#size - start
    this.#size = start
    if (next.#size > 0) next.#prefix = this.#prefix
    for (const block of [this, next]) if (block.#hasLongerPrefix()) block.#prefix = undefined
    return next
  }

  /** Appends the entries of the following block, for which this one must have room. */
  absorb(next: RecordBlock): void {
    this.#slots.set(next.#slots.subarray(0, 2 * next.#size), 2 * this.#size)
    this.#size += next.#size
    this.#prefix = undefined
  }

  /** Moves this block's entries out of the heap's sparse pages. */
  compact(): void {
    for (let index = 0; index < this.#size; index++) this.replace(index, this.#heap.compact(this.addressAt(index)))
  }

  /** Returns whether new heads would tell the keys apart better. */
  #hasLongerPrefix(): boolean {
    return this.#prefix !== undefined && this.#commonPrefix().length > this.#prefix.length
  }

  #commonPrefix(): string {
    const first = this.#heap.keyAt(this.addressAt(0))
    return first.slice(0, commonPrefixLength(first, this.#heap.keyAt(this.addressAt(this.#size - 1))))
  }

  /** Returns the prefix after which the heads start. */
  #computeHeads(): string {
    const prefix = this.#commonPrefix()
    for (let index = 0; index < this.#size; index++)
      this.#slots[2 * index + 1] = headOf(this.#heap.keyAt(this.addressAt(index)), prefix.length)
    return prefix
  }
}
