import type { Measurement } from '../experiment.ts'
import type { Targets } from './conditions.ts'
import type { Performance } from './measure-settings.ts'

/**
 * Whether a target is met. If the whole confidence interval is on one side of the target, the verdict is `met` or
 * `missed`. If the interval includes the target, the verdict is `likely` or `unlikely`, depending on the measured
 * value.
 */
export type TargetVerdict = 'met' | 'likely' | 'unlikely' | 'missed'

/** A target with its measurement and verdict. */
export interface EvaluatedTarget {
  readonly target: keyof Targets
  readonly limit: number
  readonly measured: Measurement
  readonly verdict: TargetVerdict
}

const MEASURED: Readonly<Record<keyof Targets, Exclude<keyof Performance, 'samples'>>> = {
  detectP99Ms: 'detectP99Ms',
  falseDeathsPerDay: 'falseDeathsPerDay',
  bytesPerSecond: 'bytesPerSecond',
  eventP99Ms: 'eventP99Ms',
}

/** Compares the measured performance with each configured target. */
export function evaluateTargets(performance: Performance, targets: Targets): EvaluatedTarget[] {
  return (Object.keys(MEASURED) as (keyof Targets)[]).flatMap((target) => {
    const limit = targets[target]
    if (limit === undefined) return []
    const measured = performance[MEASURED[target]]
    return [{ target, limit, measured, verdict: verdictOf(measured, limit) }]
  })
}

/** Returns whether every target is `met` or `likely`. */
export function isAcceptable(evaluated: readonly EvaluatedTarget[]): boolean {
  return evaluated.every(({ verdict }) => verdict === 'met' || verdict === 'likely')
}

function verdictOf({ value, low = value, high = value }: Measurement, limit: number): TargetVerdict {
  if (high <= limit) return 'met'
  if (low > limit) return 'missed'
  return value <= limit ? 'likely' : 'unlikely'
}
