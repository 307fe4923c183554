/** Further from the others a number is not taken: a place would be held for each between. */
const MAX_APART = 4096

/** Things by their numbers, which come more or less in order and leave more or less in order: a row of places. */
export class Numbered<T> {
  #places: (T | undefined)[] = []
  /** The number of the first place. */
  #first = 0
  /** How many places at the beginning are free. */
  #free = 0

  get(number: number): T | undefined {
    return this.#places[number - this.#first]
  }

  /** @returns whether it was taken in */
  add(number: number, value: T): boolean {
    if (this.#free === this.#places.length) this.#begin(number)
    const at = number - this.#first
    if (at < 0 || at > this.#places.length + MAX_APART) return false
    while (this.#places.length < at) this.#places.push(undefined) // no holes in the array itself: it would be slow
    this.#places[at] = value
    this.#free = Math.min(this.#free, at)
    return true
  }

  delete(number: number): void {
    const at = number - this.#first
    if (at < 0 || at >= this.#places.length) return
    this.#places[at] = undefined
    while (this.#free < this.#places.length && this.#places[this.#free] === undefined) this.#free++
    if (this.#free > MAX_APART && this.#free > this.#places.length / 2) this.#moveUp()
  }

  /** All from `first` to `last`, in order. */
  *between(first: number, last: number): Iterable<T> {
    const end = Math.min(last - this.#first, this.#places.length - 1)
    for (let at = Math.max(first - this.#first, this.#free); at <= end; at++) {
      const value = this.#places[at]
      if (value !== undefined) yield value
    }
  }

  /** Places before the first number are held free: what comes a little late finds one. */
  #begin(number: number): void {
    this.#first = Math.max(0, number - EARLIER)
    this.#places = Array.from({ length: number - this.#first }, () => undefined)
    this.#free = this.#places.length
  }

  /** Half of the places are free, so each is moved once. */
  #moveUp(): void {
    this.#places = this.#places.slice(this.#free)
    this.#first += this.#free
    this.#free = 0
  }
}

const EARLIER = 16
