/** The items received for one Lamport time. */
export interface Slot<T> {
  readonly ltime: number
  readonly items: T[]
}

/**
 * Deduplicates items over the last `size` Lamport times. Older items count as already seen. Memory is bounded by the
 * ring size, the number of items per time, and total bytes.
 */
export class RecentRing<T> {
  readonly #slots: (Slot<T> | undefined)[]
  readonly #equals: (a: T, b: T) => boolean
  readonly #sizeOf: (item: T) => number
  #bytes = 0
  #minTime = 0

  /** @param sizeOf - Returns the bytes that an item retains. */
  constructor(size: number, equals: (a: T, b: T) => boolean, sizeOf: (item: T) => number) {
    this.#slots = new Array<Slot<T> | undefined>(size).fill(undefined)
    this.#equals = equals
    this.#sizeOf = sizeOf
  }

  /** The slots of the ring. Empty slots are `undefined`. */
  get slots(): readonly (Slot<T> | undefined)[] {
    return this.#slots
  }

  /** Treats all items before `ltime` as already seen. */
  ignoreBefore(ltime: number): void {
    this.#minTime = Math.max(this.#minTime, ltime)
  }

  /**
   * Records an item.
   * @param clock - The node's clock after witnessing `ltime`.
   * @returns Whether the item is new and fits in the ring.
   */
  admit(ltime: number, item: T, clock: number): boolean {
    const size = this.#slots.length
    if (ltime < this.#minTime || (clock > size && ltime < clock - size)) return false
    const slot = this.#slotOf(ltime)
    const bytes = this.#sizeOf(item)
    if (slot.items.length >= MAX_PER_TIME || this.#bytes + bytes > MAX_BYTES) return false
    if (slot.items.some((seen) => this.#equals(seen, item))) return false
    slot.items.push(item)
    this.#bytes += bytes
    return true
  }

  /** Returns the slot for a time, clearing it if it holds an older time. */
  #slotOf(ltime: number): Slot<T> {
    const index = ltime % this.#slots.length
    const known = this.#slots[index]
    if (known?.ltime === ltime) return known
    for (const item of known?.items ?? []) this.#bytes -= this.#sizeOf(item)
    const slot: Slot<T> = { ltime, items: [] }
    this.#slots[index] = slot
    return slot
  }
}

/** An honest cluster has one item per concurrent sender at each Lamport time. More indicates a flood. */
const MAX_PER_TIME = 1024
/**
 * Enough for a dozen maximum-size events per slot in a ring of 512. Without this limit, a flood of distinct events
 * would exhaust memory and make push-pull states too large for peers to accept.
 */
const MAX_BYTES = 8 << 20
