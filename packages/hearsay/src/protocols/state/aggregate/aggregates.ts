import type { Event } from '../../../core/event.ts'
import { quantileOf } from './buckets.ts'
import type { Bucket } from './messages.ts'

/** A number as this node has worked it out, and how sure it is. */
export interface Estimate {
  readonly value: number
  /** How far others were from it in the end. What nobody can know any more, as it died with a node, is not in it. */
  readonly error: number
}

/** What an epoch has shown of one quantity. */
export class Aggregate {
  /** How many nodes took part, whether they have a value or not. */
  readonly nodes: Estimate
  /** How many nodes have contributed a value. */
  readonly contributors: Estimate
  readonly mean: Estimate
  /** Exact, once an epoch is over. */
  readonly least: number
  readonly greatest: number
  readonly #buckets: readonly Bucket[]

  /** @internal */
  constructor(
    { nodes, contributors }: Pick<Aggregate, 'nodes' | 'contributors'>,
    mean: Estimate,
    extremes: readonly [number, number],
    buckets: readonly Bucket[],
  ) {
    this.nodes = nodes
    this.contributors = contributors
    this.mean = mean
    this.least = extremes[0]
    this.greatest = extremes[1]
    this.#buckets = buckets
  }

  /** The sum of all values. */
  get sum(): Estimate {
    const { contributors, mean } = this
    const error = Math.abs(mean.value) * contributors.error + mean.error * contributors.value
    return { value: mean.value * contributors.value, error }
  }

  /**
   * The value that a share of all contributors do not exceed, within 4.4 %: 0.5 for the median.
   * @throws RangeError for a share that is not from 0 to 1
   */
  quantile(share: number): number {
    if (!(share >= 0 && share <= 1)) throw new RangeError(`share: ${share} is not from 0 to 1`)
    return Math.min(this.greatest, Math.max(this.least, quantileOf(this.#buckets, share)))
  }
}

/** What an epoch has shown of the cluster. */
export interface Aggregates {
  readonly epoch: number
  /** How many nodes took part. */
  readonly nodes: Estimate
  readonly quantities: ReadonlyMap<string, Aggregate>
}

/** An epoch is over, and this is its result. */
export interface AggregatedEvent extends Event {
  readonly type: 'aggregated'
  readonly aggregates: Aggregates
}
