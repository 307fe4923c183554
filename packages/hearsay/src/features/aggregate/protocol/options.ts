import { type Numbers, OptionError, type Overrides, resolveNumericOptions } from 'hearsay-common'

/** The numeric aggregation options. */
interface AggregationNumericOptions {
  /**
   * Interval between the exchanges that a node initiates, in milliseconds. Default: 1000, like hearsay's other gossip.
   */
  readonly periodMs: number
  /**
   * Exchanges per epoch. Each one at least halves the error. Default: 30, as in the experiments of Jelasity, Montresor
   * and Babaoglu.
   */
  readonly cycles: number
  /** Maximum number of quantities in an epoch, which bounds memory use. The names that sort first are kept. Default: 64. */
  readonly maxQuantities: number
}

/** Aggregation options. If nodes disagree on the epoch length, the shortest one applies. */
export interface AggregationOptions extends AggregationNumericOptions {
  /**
   * `push-pull` (the default): two nodes swap half of their mass, with retransmission. `push-sum`: one node sends half
   * of its mass unacknowledged, which takes half the messages and nearly twice the cycles, and loses the mass of lost
   * messages.
   */
  readonly method: 'push-pull' | 'push-sum'
}

/** The default numeric aggregation options. */
export const AGGREGATION_DEFAULTS: AggregationNumericOptions = { periodMs: 1000, cycles: 30, maxQuantities: 64 }

const LIMITS: Record<keyof Numbers<AggregationNumericOptions>, { min: number; max: number; integer?: boolean }> = {
  periodMs: { min: 1, max: 86_400_000 },
  /** A weight that is halved more often without a response could underflow. */
  cycles: { min: 6, max: 500, integer: true },
  maxQuantities: { min: 1, max: 1024, integer: true },
}

/** Applies the defaults and validates the options. @throws {OptionError} For the first invalid or unknown option. */
export function aggregationOptions(overrides: Overrides<AggregationOptions> = {}): AggregationOptions {
  const { method = 'push-pull', ...rest } = overrides
  if (method !== 'push-pull' && method !== 'push-sum')
    throw new OptionError('aggregation', 'method', method, 'push-pull or push-sum')
  return {
    ...resolveNumericOptions<AggregationNumericOptions>('aggregation', AGGREGATION_DEFAULTS, LIMITS, rest),
    method,
  }
}
