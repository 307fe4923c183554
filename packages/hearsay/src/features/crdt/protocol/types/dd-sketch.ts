import { exp, invalidOption, ln } from 'hearsay-common'
import { CounterTable, increment } from './counter-table.ts'
import type { ReplicaContext } from './crdt.ts'

/** Maximum relative error of a quantile: 1%, as in the paper. */
const RELATIVE_ERROR = 0.01
const LN_GAMMA = ln((1 + RELATIVE_ERROR) / (1 - RELATIVE_ERROR))

/**
 * A mergeable sketch that estimates quantiles. Many replicas can add measurements to it. Adjacent bucket bounds differ
 * by 2%, so every estimate is within 1% of the true value, for any distribution.
 *
 * Source: Masson, Rim, Lee, "DDSketch", PVLDB 12, 2019.
 *
 * @example
 * const latency = node.crdt('latency', DdSketch).value
 * latency.add(12.5)
 * latency.quantile(0.99)
 */
export class DdSketch {
  static readonly kind = 'dd-sketch'
  static readonly State: typeof CounterTable = CounterTable
  static readonly isCounter = true
  readonly #context: ReplicaContext<CounterTable>

  constructor(context: ReplicaContext<CounterTable>) {
    this.#context = context
  }

  /** The number of values added. */
  get count(): number {
    return this.#context.state.total
  }

  /**
   * Adds a value. Magnitudes below 1e-300 count as zero.
   * @throws {HearsayError} `ERR_BAD_OPTION` unless the value is between -1e300 and 1e300.
   */
  add(value: number): void {
    if (!(typeof value === 'number' && Math.abs(value) <= 1e300))
      throw invalidOption('DdSketch.value', value, 'a number from -1e300 to 1e300')
    increment(this.#context, bucketOf(value), 1)
  }

  /**
   * Returns the value at the given quantile, or NaN if the sketch is empty. For example, `quantile(0.5)` is the median.
   * @throws {HearsayError} `ERR_BAD_OPTION` unless `fraction` is between 0 and 1.
   */
  quantile(fraction: number): number {
    if (!(typeof fraction === 'number' && fraction >= 0 && fraction <= 1))
      throw invalidOption('DdSketch.fraction', fraction, 'a number from 0 to 1')
    let before = fraction * (this.count - 1)
    for (const [value, count] of this.#histogram()) {
      before -= count
      if (before < 0) return value
    }
    return Number.NaN
  }

  #histogram(): [value: number, count: number][] {
    const counts = new Map<string, number>()
    for (const [, bucket, count] of this.#context.state.entries()) counts.set(bucket, (counts.get(bucket) ?? 0) + count)
    return [...counts]
      .map(([bucket, count]): [number, number] => [bucketValue(bucket), count])
      .sort(([a], [b]) => a - b)
  }
}

/** Returns a value's bucket key: "+12" for (γ^11, γ^12], "-12" for the negated range, and "" for zero. */
function bucketOf(value: number): string {
  const size = Math.abs(value)
  if (size < 1e-300) return ''
  return `${value < 0 ? '-' : '+'}${Math.ceil(ln(size) / LN_GAMMA)}`
}

/** Returns the value that represents a bucket: 2γ^i / (γ + 1). This choice minimizes the largest relative error. */
function bucketValue(bucket: string): number {
  if (bucket === '') return 0
  const size = exp(Number(bucket.slice(1)) * LN_GAMMA) * (1 - RELATIVE_ERROR)
  return bucket.startsWith('-') ? -size : size
}
