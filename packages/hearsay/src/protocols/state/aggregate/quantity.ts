import { Aggregate, type Estimate } from './aggregates.ts'
import { bucketOf } from './buckets.ts'
import type { QuantityShare } from './messages.ts'

/** What this node holds of a quantity in an epoch. Only ratios have a meaning: what is lost takes all parts of it along. */
export class Quantity {
  readonly #name: string
  #weight = 0
  #sum = 0
  #least = Number.POSITIVE_INFINITY
  #greatest = Number.NEGATIVE_INFINITY
  readonly #buckets = new Map<number, number>()
  #disagreement = 0

  constructor(name: string) {
    this.#name = name
  }

  /** Puts one node's value in. */
  contribute(value: number): void {
    this.#put({
      name: this.#name,
      sum: value,
      least: value,
      greatest: value,
      buckets: [{ index: bucketOf(value), weight: 1 }],
    })
  }

  /** Gives half away; of the extremes everybody has a copy. */
  give(): QuantityShare {
    this.#weight /= 2
    this.#sum /= 2
    for (const [index, weight] of this.#buckets) this.#buckets.set(index, weight / 2)
    return { name: this.#name, sum: this.#sum, least: this.#least, greatest: this.#greatest, buckets: this.#list() }
  }

  /** Takes what another has given, and notes how far its mean was from ours: the last ones count most. */
  take(share: QuantityShare): void {
    const difference = Math.abs(this.#sum / this.#weight - share.sum / weightOf(share))
    if (Number.isFinite(difference)) this.#disagreement = Math.max(this.#disagreement / 2, difference)
    this.#put(share)
  }

  /**
   * @param nodes how many there are
   * @param count how many nodes a weight stands for
   * @returns undefined if nothing of the quantity has come here
   */
  result(nodes: Estimate, count: (weight: number) => Estimate): Aggregate | undefined {
    if (this.#weight === 0) return undefined
    const mean = { value: this.#sum / this.#weight, error: this.#disagreement }
    return new Aggregate(
      { nodes, contributors: count(this.#weight) },
      mean,
      [this.#least, this.#greatest],
      this.#list(),
    )
  }

  #put(share: QuantityShare): void {
    this.#weight += weightOf(share)
    this.#sum += share.sum
    this.#least = Math.min(this.#least, share.least)
    this.#greatest = Math.max(this.#greatest, share.greatest)
    for (const { index, weight } of share.buckets) this.#buckets.set(index, (this.#buckets.get(index) ?? 0) + weight)
  }

  #list(): { index: number; weight: number }[] {
    return Array.from(this.#buckets, ([index, weight]) => ({ index, weight }))
  }
}

function weightOf({ buckets }: QuantityShare): number {
  return buckets.reduce((sum, { weight }) => sum + weight, 0)
}
