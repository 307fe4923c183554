import { runAggregationSeed } from '../aggregation/run-aggregation-seed.ts'
import type { Check } from './check.ts'
import { seedCheck, tellTried } from './seed-check.ts'

/** Counts, means and extremes under random faults, in virtual time. */
export const aggregationCheck: Check = seedCheck({
  name: 'aggregation',
  title: 'after random faults every node knows how many are alive, and the mean and extremes of what they have',
  seeds: { small: 15, full: 1000 },
  runSeed: runAggregationSeed,
  tell(report, outcomes) {
    tellTried(report, outcomes, { results: 'results in all' })
    report.figure('dead nodes that were talked to still', Math.max(...outcomes.map(({ dead }) => dead)), 'at most')
    report.figure('greatest relative error in peace', Math.max(...outcomes.map((outcome) => outcome.maxError)))
  },
})
