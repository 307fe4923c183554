import type { SwimOptions } from 'hearsay'
import { type Conditions, MAX_NODES, type Targets } from '../experiments/plan/conditions.ts'
import { measureSettings } from '../experiments/plan/measure-settings.ts'
import { type MeasureSettings, searchPlan } from '../experiments/plan/search.ts'
import type { TrialResult } from '../experiments/plan/trial.ts'

/**
 * Simulates a cluster that uses the LAN profile with the given overrides. If `isConfirmation` is true, the trial
 * repeats an earlier one, and should use a different seed.
 */
export type Trial = (
  swim: Partial<SwimOptions>,
  isConfirmation: boolean,
) => Promise<Omit<TrialResult, 'killMs' | 'eventMs'>>

/**
 * Runs the same search as `hearsay-lab plan`, but with a custom `trial`. The planner's own trial would take minutes in
 * a large cluster. Candidate settings are computed for at most `MAX_NODES` nodes, even if `trial` simulates more.
 *
 * @returns The recommended overrides of the LAN profile. If no settings meet the targets, the result is the closest
 *   candidate.
 */
export async function recommendSettings(
  conditions: Conditions,
  targets: Omit<Targets, 'eventP99Ms'>,
  trial: Trial,
): Promise<{ readonly swim: Partial<SwimOptions>; readonly isFeasible: boolean }> {
  const screened = new Set<Partial<SwimOptions>>()
  let queue: Promise<unknown> = Promise.resolve()
  const measure: MeasureSettings = (swim, given, budget, progress) => {
    const isConfirmation = screened.has(swim)
    screened.add(swim)
    const result = queue.then(() => trial(swim, isConfirmation)) // one cluster in memory at a time
    queue = result
    const runner = async (): Promise<TrialResult> => ({ ...(await result), killMs: [], eventMs: [] })
    return measureSettings({ swim }, given, { ...budget, seed: 0, progress }, runner)
  }
  const limited = { ...conditions, nodes: Math.min(conditions.nodes, MAX_NODES) }
  const { chosen, isFeasible } = await searchPlan(limited, targets, { runs: 1, measure, progress: () => {} })
  return { swim: chosen.settings, isFeasible }
}
