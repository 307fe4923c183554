import { Aggregate, type Estimate } from './aggregates.ts'
import { bucketIndex } from './buckets.ts'
import type { QuantityShare } from './messages.ts'

/** This node's share of one quantity: a partial sum and a partial weight. */
export class Quantity {
  readonly #name: string
  #weight = 0
  #sum = 0
  #min = Number.POSITIVE_INFINITY
  #max = Number.NEGATIVE_INFINITY
  readonly #buckets = new Map<number, number>()
  #disagreement = 0

  constructor(name: string) {
    this.#name = name
  }

  /** Adds this node's own value. */
  contribute(value: number): void {
    this.#put({
      name: this.#name,
      sum: value,
      min: value,
      max: value,
      buckets: [{ index: bucketIndex(value), weight: 1 }],
    })
  }

  /**
   * Halves this quantity's sum and weights, and returns the other half as a share. The share has the same `min` and
   * `max`.
   */
  split(): QuantityShare {
    this.#weight /= 2
    this.#sum /= 2
    for (const [index, weight] of this.#buckets) this.#buckets.set(index, weight / 2)
    return this.toShare()
  }

  /** Returns all of the mass, without removing it. */
  toShare(): QuantityShare {
    return { name: this.#name, sum: this.#sum, min: this.#min, max: this.#max, buckets: this.#list() }
  }

  /** Adds a peer's share, and updates the error estimate by comparing the peer's mean with this node's mean. */
  merge(share: QuantityShare): void {
    const difference = Math.abs(this.#sum / this.#weight - share.sum / weightOf(share))
    if (Number.isFinite(difference)) this.#disagreement = Math.max(this.#disagreement / 2, difference)
    this.#put(share)
  }

  /**
   * @param nodes - The estimated cluster size.
   * @param count - Converts a weight to a node count.
   * @returns The aggregate, or undefined if this node's weight for the quantity is 0.
   */
  result(nodes: Estimate, count: (weight: number) => Estimate): Aggregate | undefined {
    if (this.#weight === 0) return undefined
    const mean = { value: this.#sum / this.#weight, error: this.#disagreement }
    return new Aggregate({ nodes, contributors: count(this.#weight) }, mean, [this.#min, this.#max], this.#list())
  }

  #put(share: QuantityShare): void {
    this.#weight += weightOf(share)
    this.#sum += share.sum
    this.#min = Math.min(this.#min, share.min)
    this.#max = Math.max(this.#max, share.max)
    for (const { index, weight } of share.buckets) this.#buckets.set(index, (this.#buckets.get(index) ?? 0) + weight)
  }

  #list(): { index: number; weight: number }[] {
    return Array.from(this.#buckets, ([index, weight]) => ({ index, weight }))
  }
}

function weightOf({ buckets }: QuantityShare): number {
  return buckets.reduce((sum, { weight }) => sum + weight, 0)
}
