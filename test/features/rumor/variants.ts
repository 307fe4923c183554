import type { RumorOptions } from '../../../packages/extras/src/rumor/protocol/options.ts'

/** A rumor mongering configuration and its guarantees in a healthy cluster. */
export interface Variant {
  readonly name: string
  readonly options: Partial<RumorOptions>
  /** Whether a rumor started without faults reaches every node. */
  readonly isComplete: boolean
  /** Whether a rumor that is still being spread when the faults end reaches every node. */
  readonly isLasting: boolean
}

function variant(
  mode: 'push' | 'pull' | 'push-pull',
  stop: RumorOptions['stop'],
  more: Partial<RumorOptions>,
): Variant {
  const isLasting = stop === 'no-end' && mode !== 'push'
  return { name: `${mode}, ${stop}`, options: { mode, stop, ...more }, isComplete: mode !== 'push', isLasting }
}

/** A 60-second age limit for `no-end`, so that recent rumors outlast the faults. */
const LONG = { cutOff: 300 }

/** Covers every mode and stopping rule, with payloads sent at once and on request. */
export const VARIANTS: readonly Variant[] = [
  variant('push-pull', 'feedback-counter', {}),
  variant('pull', 'no-end', LONG),
  variant('push', 'feedback-counter', { k: 3 }),
  variant('push-pull', 'median-counter', { bodies: 'at-once' }),
  variant('pull', 'feedback-counter', { bodies: 'at-once' }),
  variant('push', 'infect-and-die', { fanout: 4, bodies: 'at-once' }),
  variant('push-pull', 'no-end', { ...LONG, bodies: 'at-once' }),
  variant('push', 'blind-coin', { bodies: 'at-once' }),
  variant('pull', 'feedback-counter', {}),
  variant('push', 'feedback-coin', {}),
  variant('push-pull', 'median-counter', {}),
  variant('push', 'blind-counter', { k: 6 }),
  variant('push-pull', 'no-end', LONG),
  variant('push', 'infect-and-die', { fanout: 4, fanoutDistribution: 'poisson' }),
]
