/**
 * Tells from the counts of coded symbols how many symbols two sets differ in, at no cost in bytes: the difference of
 * two counts at place i scatters by d ρ(1 − ρ) around its mean, where ρ = 2 / (i + 2) is the share of all symbols that
 * are in it. One count alone says little; m of them leave an error of √(2/m) (one standard deviation).
 */
export class DifferenceEstimate {
  #surplus = 0
  #sum = 0
  #places = 0

  /** @param difference of the counts at the next place: theirs less ours */
  add(difference: number): void {
    const share = 2 / (this.#places + 2)
    if (this.#places++ === 0) this.#surplus = difference
    else this.#sum += squared(difference - share * this.#surplus) / (share * (1 - share))
  }

  /** How many symbols differ, about; never fewer than one side has more. */
  get value(): number {
    return Math.max(Math.abs(this.#surplus), this.#places < 2 ? 0 : this.#sum / (this.#places - 1))
  }

  /** What {@link value} may be wrong by, as a share of it: one standard deviation. */
  get error(): number {
    return this.#places < 3 ? 1 : Math.sqrt(2 / (this.#places - 1))
  }
}

/** Coded symbols that a difference needs on average: fitted to the reference's 200 runs of each size, within 5 %. */
export function symbolsFor(difference: number): number {
  return 1.35 * difference + Math.sqrt(difference)
}

function squared(x: number): number {
  return x * x
}
