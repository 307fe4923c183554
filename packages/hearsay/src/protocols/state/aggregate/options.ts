import { checkedNumbers, type Numbers } from '../../../base/checked-numbers.ts'
import { OptionError } from '../../../base/option-error.ts'

/** The settings of aggregation that are numbers. */
interface AggregationNumbers {
  /** Time between two exchanges that a node begins, ms. Default 1000: our choice, as for other gossip here. */
  readonly periodMs: number
  /**
   * Exchanges in an epoch. Default 30, as in the experiments of Jelasity, Montresor and Babaoglu: errors fall to half or
   * less with each.
   */
  readonly cycles: number
  /** Quantities that are known at most. Default 64: our choice, so that nobody fills our memory. */
  readonly maxQuantities: number
}

/** The settings of aggregation. Epochs follow whoever has the shortest ones. */
export interface AggregationOptions extends AggregationNumbers {
  /**
   * `push-pull`: two nodes give each other half of what they have, and make sure of it. `push-sum`: one gives, with half
   * the messages and nearly twice the cycles; what is lost is missing. Default push-pull.
   */
  readonly method: 'push-pull' | 'push-sum'
}

const NUMBERS: AggregationNumbers = { periodMs: 1000, cycles: 30, maxQuantities: 64 }

const LIMITS: Record<keyof Numbers<AggregationNumbers>, { least: number; most: number; whole?: boolean }> = {
  periodMs: { least: 1, most: 86_400_000 },
  /** Halved more often without an answer, a weight would be no number any more. */
  cycles: { least: 6, most: 500, whole: true },
  maxQuantities: { least: 1, most: 1024, whole: true },
}

/** The defaults with what was given, checked. @throws OptionError naming the first that is wrong or unknown */
export function aggregationOptions(given: Partial<AggregationOptions> = {}): AggregationOptions {
  const { method = 'push-pull', ...rest } = given
  if (method !== 'push-pull' && method !== 'push-sum')
    throw new OptionError('aggregation', 'method', method, 'push-pull or push-sum')
  return { ...checkedNumbers<AggregationNumbers>('aggregation', NUMBERS, LIMITS, rest), method }
}
