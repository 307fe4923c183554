import { choices, integers, numbers, type Overrides, resolveOptions } from 'hearsay-common'

/** Aggregation options. If nodes disagree on the epoch length, the shortest one applies. */
export interface AggregationOptions {
  /** How often a node starts an exchange, in milliseconds. Default: 1000. */
  readonly periodMs: number
  /**
   * The number of exchanges that a node starts per epoch. Each exchange at least halves the error of the results.
   * Default: 30, as in the experiments of Jelasity, Montresor and Babaoglu.
   */
  readonly cycles: number
  /**
   * The maximum number of quantities in an epoch. This limit bounds memory use. Excess quantities are dropped, starting
   * with the name that sorts last. Default: 64.
   */
  readonly maxQuantities: number
  /**
   * How nodes exchange their partial sums. With `push-pull` (the default), two nodes swap half of their sums, and lost
   * messages are retransmitted. With `push-sum`, a node sends half of its sums and gets no acknowledgment, so a lost
   * message loses that half. `push-sum` sends half as many messages, but needs nearly twice as many cycles.
   */
  readonly method: 'push-pull' | 'push-sum'
}

/** Applies the defaults and validates the options. @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option. */
export function aggregationOptions(overrides: Overrides<AggregationOptions> = {}): AggregationOptions {
  return resolveOptions('aggregation', overrides, {
    periodMs: [1000, numbers(1, 86_400_000)],
    cycles: [30, integers(6, 500)], // a weight that is halved more often without a response could underflow
    maxQuantities: [64, integers(1, 1024)],
    method: ['push-pull', choices('push-pull', 'push-sum')],
  })
}
