/**
 * Estimates the number d of differing items from the counts in the coded symbols.
 *
 * A fraction ρ = 2 / (i + 2) of the source symbols maps to coded symbol i. The difference between that symbol's remote
 * and local counts has variance d·ρ(1 − ρ). With m counts, the relative standard error is √(2/m).
 *
 * @example
 * const initiator = new RatelessInitiator(new CodedSet(items, key))
 * initiator.next(await send(initiator.first()))
 * console.log(initiator.estimate.value)
 */
export class DifferenceEstimate {
  #surplus = 0
  #sum = 0
  #samples = 0

  /**
   * Updates the estimate with the next coded symbol. `difference` is that symbol's remote count minus its local count.
   */
  add(difference: number): void {
    const fraction = 2 / (this.#samples + 2)
    if (this.#samples++ === 0) this.#surplus = difference
    else this.#sum += squared(difference - fraction * this.#surplus) / (fraction * (1 - fraction))
  }

  /** The estimated number of differing items. If one set is larger by n items, the estimate is at least n. */
  get value(): number {
    return Math.max(Math.abs(this.#surplus), this.#samples < 2 ? 0 : this.#sum / (this.#samples - 1))
  }

  /** The relative standard error of {@link value}. */
  get error(): number {
    return this.#samples < 3 ? 1 : Math.sqrt(2 / (this.#samples - 1))
  }
}

/**
 * Returns the mean number of coded symbols needed to decode `difference` items. The result is within 5% of the mean
 * measured with the reference implementation (200 runs per size).
 */
export function symbolsFor(difference: number): number {
  return 1.35 * difference + Math.sqrt(difference)
}

function squared(x: number): number {
  return x * x
}
