/** The items received for one Lamport time. */
export interface Slot<T> {
  readonly ltime: number
  readonly items: T[]
}

/** The result of adding an item to a {@link RecentRing}. */
export type Admission = 'new' | 'duplicate' | 'ERR_TOO_OLD' | 'ERR_TABLE_FULL'

/** Detects duplicate items. It remembers the last `size` ticks of a Lamport clock, and rejects all older items. */
export class RecentRing<T> {
  readonly #slots: (Slot<T> | undefined)[]
  readonly #equals: (a: T, b: T) => boolean
  readonly #sizeOf: (item: T) => number
  #bytes = 0
  #minTime = 0

  /** @param sizeOf - Returns an item's memory use, in bytes. */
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
   * Records an item if it is new and there is room for it.
   * @param clock - The node's Lamport clock, already updated with `ltime`.
   */
  admit(ltime: number, item: T, clock: number): Admission {
    const size = this.#slots.length
    if (ltime < this.#minTime || ltime < clock - size) return 'ERR_TOO_OLD'
    const slot = this.#slotOf(ltime)
    const bytes = this.#sizeOf(item)
    if (slot.items.some((seen) => this.#equals(seen, item))) return 'duplicate'
    if (slot.items.length >= MAX_PER_TIME || this.#bytes + bytes > MAX_BYTES) return 'ERR_TABLE_FULL'
    slot.items.push(item)
    this.#bytes += bytes
    return 'new'
  }

  /** Returns the slot for `ltime`. Clears the slot first if it still holds the items of an older Lamport time. */
  #slotOf(ltime: number): Slot<T> {
    const index = ltime % this.#slots.length
    const known = this.#slots[index]
    if (known?.ltime === ltime) return known
    if (known !== undefined) this.#evict(known)
    if (this.#bytes > MAX_BYTES - RESERVED_BYTES) this.#makeRoom(ltime)
    const slot: Slot<T> = { ltime, items: [] }
    this.#slots[index] = slot
    return slot
  }

  /** Frees memory by evicting slots older than `ltime`, oldest first. */
  #makeRoom(ltime: number): void {
    const older = this.#slots.filter((slot): slot is Slot<T> => slot !== undefined && slot.ltime < ltime)
    for (const slot of older.sort((a, b) => a.ltime - b.ltime)) {
      if (this.#bytes > MAX_BYTES - RESERVED_BYTES) this.#evict(slot)
    }
  }

  #evict({ ltime, items }: Slot<T>): void {
    for (const item of items) this.#bytes -= this.#sizeOf(item)
    this.#slots[ltime % this.#slots.length] = undefined
    this.ignoreBefore(ltime + 1)
  }
}

/** The maximum number of items with the same Lamport time. Only a flood reaches this limit. */
const MAX_PER_TIME = 1024
/**
 * The maximum total size of a ring's items. Without a limit, a flood of events would exhaust memory and make push-pulls
 * too large for peers to accept.
 */
const MAX_BYTES = 8 << 20
/** Before a slot is created for a new Lamport time, older slots are evicted until this many bytes are free. */
const RESERVED_BYTES = 1 << 20
