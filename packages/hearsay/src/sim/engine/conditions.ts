import type { Undo } from '../network/network.ts'

/**
 * The active faults of one kind on a simulated machine, such as its CPU limits. Each fault has a numeric value, and can
 * be undone separately.
 */
export class Conditions {
  readonly #values = new Map<number, number>()
  readonly #onChange: () => void
  #last = 0

  /** @param onChange - Called after a condition is added or removed. */
  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  get size(): number {
    return this.#values.size
  }

  add(value: number): Undo {
    const id = ++this.#last
    this.#values.set(id, value)
    this.#onChange()
    return () => {
      if (this.#values.delete(id)) this.#onChange()
    }
  }

  /** Returns the sum of the values, or 0 if there are none. */
  sum(): number {
    let sum = 0
    for (const value of this.#values.values()) sum += value
    return sum
  }

  /** Returns the smallest value, capped at `max`. */
  min(max: number): number {
    return Math.min(max, ...this.#values.values())
  }
}
