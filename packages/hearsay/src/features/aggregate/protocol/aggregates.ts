import { invalidOption } from 'hearsay-common'
import type { LayerEvent } from '../../../core/event.ts'
import { quantileOf } from './buckets.ts'
import type { Bucket } from './messages.ts'

/** An estimated value and its uncertainty. */
export interface Estimate {
  readonly value: number
  /**
   * The uncertainty of `value`: its distance from the peers' estimates at the end of the aggregation round. It does not
   * account for data lost in a node crash.
   */
  readonly error: number
}

/**
 * Cluster-wide statistics of one gauge, from one aggregation round.
 *
 * @example
 * for await (const { mean, nodes } of node.aggregate('load')) console.log(mean.value, nodes.value)
 */
export class Aggregate {
  /** The number of nodes that took part in the aggregation round, including nodes that contributed no value. */
  readonly nodes: Estimate
  /** The number of nodes that contributed a value. */
  readonly contributors: Estimate
  readonly mean: Estimate
  /** The smallest value. Unlike the estimates, `min` and `max` are exact. */
  readonly min: number
  readonly max: number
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
    this.min = extremes[0]
    this.max = extremes[1]
    this.#buckets = buckets
  }

  /** The sum of all values. */
  get sum(): Estimate {
    const { contributors, mean } = this
    const error = Math.abs(mean.value) * contributors.error + mean.error * contributors.value
    return { value: mean.value * contributors.value, error }
  }

  /**
   * Returns a quantile of the contributed values, with a relative error of at most 4.4%.
   *
   * @param fraction - A number from 0 to 1, such as 0.5 for the median.
   * @throws {HearsayError} `ERR_BAD_OPTION` if `fraction` is out of range.
   * @example
   * const p99 = node.aggregates().get('latency')?.quantile(0.99)
   */
  quantile(fraction: number): number {
    if (!(typeof fraction === 'number' && fraction >= 0 && fraction <= 1))
      throw invalidOption('Aggregate.fraction', fraction, 'a number from 0 to 1')
    return Math.min(this.max, Math.max(this.min, quantileOf(this.#buckets, fraction)))
  }
}

/** One epoch's results for all aggregated quantities. */
export interface Aggregates {
  readonly epoch: number
  /** The number of nodes in the epoch. */
  readonly nodes: Estimate
  readonly quantities: ReadonlyMap<string, Aggregate>
}

/** Emitted when an epoch finishes. Carries the epoch's results. */
export interface AggregatedEvent extends LayerEvent {
  readonly type: 'aggregated'
  readonly aggregates: Aggregates
  /** The names of this node's quantities that were dropped because of the `maxQuantities` limit. */
  readonly omitted: readonly string[]
  /**
   * The attribute by which nodes are grouped. If set, the results cover only this node's group. Otherwise they cover
   * the whole cluster.
   */
  readonly by?: string
}
