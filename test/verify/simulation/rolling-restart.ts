import { type RolloutOutcome, runPartitionedRollout, runRollout } from '../../features/partition/rolling-cluster.ts'
import type { Check } from '../check.ts'
import { reportTotals, seedCheck } from '../seed-check.ts'

/** Graceful replacements of whole nodes, with and without partitions, in virtual time. */
export const check: Check = seedCheck({
  name: 'rolling-restart',
  title: 'graceful replacements keep every node writable, and never give two sides of a partition the majority',
  seeds: { small: 4, full: 25 },
  runSeed,
  summarize(report, outcomes) {
    reportTotals(report, outcomes, { recoveries: 'recoveries from partitions' })
    const slowest = Math.max(...outcomes.map(({ slowestStartMs }) => slowestStartMs))
    report.figure('longest time until a new node could write', Math.round(slowest), 'ms')
  },
})

function runSeed(seed: number): Promise<RolloutOutcome> {
  if (seed % 3 !== 0) return runPartitionedRollout(seed)
  return runRollout(seed, seed % 75 === 0 ? 300 : 15)
}
