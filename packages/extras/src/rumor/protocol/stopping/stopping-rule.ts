import type { StopKind } from '../options.ts'
import { coinRule } from './coin-rule.ts'
import { counterRule } from './counter-rule.ts'
import type { StoppingRule } from './interest.ts'
import { medianCounterRule } from './median-counter-rule.ts'
import { NO_END_RULE } from './no-end-rule.ts'

/**
 * Creates a stopping rule by name. Returns `undefined` for infect-and-die, which sends each rumor only once.
 *
 * @param k - The parameter of the coin and counter rules, or ctrMax of the median counter.
 * @param random - Returns a random uint32.
 */
export function stoppingRule(kind: StopKind, k: number, random: () => number): StoppingRule | undefined {
  switch (kind) {
    case 'blind-coin':
    case 'feedback-coin':
      return coinRule(k, kind === 'blind-coin', random)
    case 'blind-counter':
    case 'feedback-counter':
      return counterRule(k, kind === 'blind-counter')
    case 'median-counter':
      return medianCounterRule(k)
    case 'no-end':
      return NO_END_RULE
    default:
      return undefined
  }
}
