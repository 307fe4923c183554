/** Numbers further ahead than this are rejected, because every number in between would need a slot. */
const MAX_DISTANCE = 4096

/** An array-backed map for integer keys that are added and deleted roughly in order. */
export class SequenceMap<T> {
  #slots: (T | undefined)[] = []
  /** The key of the first slot. */
  #first = 0
  /** The number of leading free slots. */
  #free = 0

  get(number: number): T | undefined {
    return this.#slots[number - this.#first]
  }

  /** Stores a value. Returns `false` if the key is out of range. */
  add(number: number, value: T): boolean {
    if (this.#free === this.#slots.length) this.#reset(number)
    const at = number - this.#first
    if (at < 0 || at > this.#slots.length + MAX_DISTANCE) return false
    while (this.#slots.length < at) this.#slots.push(undefined) // avoids a sparse array, which is slow
    this.#slots[at] = value
    this.#free = Math.min(this.#free, at)
    return true
  }

  delete(number: number): void {
    const at = number - this.#first
    if (at < 0 || at >= this.#slots.length) return
    this.#slots[at] = undefined
    while (this.#free < this.#slots.length && this.#slots[this.#free] === undefined) this.#free++
    if (this.#free > MAX_DISTANCE && this.#free > this.#slots.length / 2) this.#compact()
  }

  /** Yields the values from `first` to `last`, in order. */
  *between(first: number, last: number): Iterable<T> {
    const end = Math.min(last - this.#first, this.#slots.length - 1)
    for (let at = Math.max(first - this.#first, this.#free); at <= end; at++) {
      const value = this.#slots[at]
      if (value !== undefined) yield value
    }
  }

  /** Reserves a few slots before the first key, for keys that arrive slightly out of order. */
  #reset(number: number): void {
    this.#first = Math.max(0, number - LEADING_SLOTS)
    this.#slots = Array.from({ length: number - this.#first }, () => undefined)
    this.#free = this.#slots.length
  }

  /** Drops the leading free slots. Called when half are free, which keeps the amortized cost constant. */
  #compact(): void {
    this.#slots = this.#slots.slice(this.#free)
    this.#first += this.#free
    this.#free = 0
  }
}

const LEADING_SLOTS = 16
