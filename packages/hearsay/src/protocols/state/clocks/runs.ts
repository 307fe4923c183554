/** Whole numbers as sorted runs that do not touch one another: 1…5, 8…8. What is contiguous takes two numbers. */
export class Runs {
  /** First and last of each run, in turn. */
  readonly #ends: number[] = []

  /** How many runs there are. */
  get count(): number {
    return this.#ends.length / 2
  }

  /** How many numbers there are. */
  get size(): number {
    let size = 0
    for (const [first, last] of this) size += last - first + 1
    return size
  }

  /** The greatest number; 0 if there is none. */
  get greatest(): number {
    return this.#ends.at(-1) ?? 0
  }

  has(number: number): boolean {
    const run = this.#runAt(number)
    return run < this.count && this.#first(run) <= number
  }

  /** Adds all from `first` to `last`. @returns whether any was missing */
  add(first: number, last: number = first): boolean {
    const begin = this.#runAt(first - 1)
    if (begin < this.count && this.#first(begin) <= first && this.#last(begin) >= last) return false
    let end = this.#runAt(last + 1)
    if (end < this.count && this.#first(end) <= last + 1) end++
    const joins = end > begin
    const from = joins ? Math.min(first, this.#first(begin)) : first
    const to = joins ? Math.max(last, this.#last(end - 1)) : last
    this.#ends.splice(2 * begin, 2 * (end - begin), from, to)
    return true
  }

  /** Those that `other` has not. */
  without(other: Runs): Runs {
    const left = new Runs()
    for (const [first, last] of this) {
      let next = first
      for (let run = other.#runAt(first); run < other.count && other.#first(run) <= last; run++) {
        if (other.#first(run) > next) left.#ends.push(next, other.#first(run) - 1)
        next = other.#last(run) + 1
      }
      if (next <= last) left.#ends.push(next, last)
    }
    return left
  }

  *[Symbol.iterator](): Generator<readonly [first: number, last: number]> {
    for (let run = 0; run < this.count; run++) yield [this.#first(run), this.#last(run)]
  }

  #first(run: number): number {
    return this.#ends[2 * run] as number
  }

  #last(run: number): number {
    return this.#ends[2 * run + 1] as number
  }

  /** The first run that ends at `number` or behind it. */
  #runAt(number: number): number {
    let [low, high] = [0, this.count]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#last(middle) < number) low = middle + 1
      else high = middle
    }
    return low
  }
}
