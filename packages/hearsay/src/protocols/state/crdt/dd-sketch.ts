import { exp } from '../../../base/exponential.ts'
import { ln } from '../../../base/logarithm.ts'
import { OptionError } from '../../../base/option-error.ts'
import type { Cell } from './crdt.ts'
import { Tally } from './tally.ts'

/** Greatest relative error of a quantile: 1 %, as the authors use it. */
const ERROR = 0.01
const LN_GAMMA = ln((1 + ERROR) / (1 - ERROR))

/**
 * Quantiles of numbers that many replicas measure: DDSketch (Masson, Rim, Lee, PVLDB 12, 2019). Each number falls into a
 * bucket whose ends differ by 2 %, so every quantile is within 1 % of the true one, however the numbers are distributed.
 */
export class DdSketch {
  static readonly kind = 'dd-sketch'
  static readonly State: typeof Tally = Tally
  readonly #cell: Cell<Tally>

  constructor(cell: Cell<Tally>) {
    this.#cell = cell
  }

  /** How many numbers were added. */
  get count(): number {
    let sum = 0
    for (const [, , count] of this.#cell.state.entries()) sum += count
    return sum
  }

  /** @param value from -1e300 to 1e300; what is nearer to 0 than 1e-300 counts as 0. @throws OptionError */
  add(value: number): void {
    if (!(Math.abs(value) <= 1e300)) throw new OptionError('DdSketch', 'value', value, 'a number from -1e300 to 1e300')
    const { state, replica } = this.#cell
    this.#cell.apply(state.adding(replica, bucketOf(value), 1))
  }

  /**
   * The number below which a share of all numbers lies: `quantile(0.5)` is the median. NaN if there are none.
   * @throws OptionError unless the share is from 0 to 1
   */
  quantile(share: number): number {
    if (!(share >= 0 && share <= 1)) throw new OptionError('DdSketch', 'share', share, 'a number from 0 to 1')
    let before = share * (this.count - 1)
    for (const [value, count] of this.#histogram()) {
      before -= count
      if (before < 0) return value
    }
    return Number.NaN
  }

  #histogram(): [value: number, count: number][] {
    const counts = new Map<string, number>()
    for (const [, bucket, count] of this.#cell.state.entries()) counts.set(bucket, (counts.get(bucket) ?? 0) + count)
    return [...counts].map(([bucket, count]): [number, number] => [valueOf(bucket), count]).sort(([a], [b]) => a - b)
  }
}

/** "+12" and "-12" are the numbers in (γ^11, γ^12] and their opposites, "" is 0. */
function bucketOf(value: number): string {
  const size = Math.abs(value)
  if (size < 1e-300) return ''
  return `${value < 0 ? '-' : '+'}${Math.ceil(ln(size) / LN_GAMMA)}`
}

/** The middle of a bucket, as far from one end as from the other in proportion to them: 2γ^i / (γ + 1). */
function valueOf(bucket: string): number {
  if (bucket === '') return 0
  const size = exp(Number(bucket.slice(1)) * LN_GAMMA) * (1 - ERROR)
  return bucket.startsWith('-') ? -size : size
}
