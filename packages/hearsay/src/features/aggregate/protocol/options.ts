import { choices, integers, numbers, type Overrides, resolveOptions } from 'hearsay-common'

/** Aggregation options. If nodes disagree on the epoch length, the shortest one applies. */
export interface AggregationOptions {
  /** The interval between the exchanges that a node starts, in milliseconds. Default: 1000. */
  readonly periodMs: number
  /**
   * Exchanges per epoch. Each one at least halves the error. Default: 30, as in the experiments of Jelasity, Montresor
   * and Babaoglu.
   */
  readonly cycles: number
  /** Maximum number of quantities in an epoch, which bounds memory use. The names that sort first are kept. Default: 64. */
  readonly maxQuantities: number
  /**
   * How nodes exchange mass. With `push-pull` (the default), two nodes swap half of their mass, and lost messages are
   * retransmitted. With `push-sum`, a node sends half of its mass and gets no acknowledgment. `push-sum` needs half the
   * messages but nearly twice the cycles, and the mass in a lost message is lost.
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
