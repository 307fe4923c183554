import { runPartitionSeed } from '../../features/partition/run-partition-seed.ts'
import type { Check } from '../check.ts'
import { seedCheck, reportTotals } from '../seed-check.ts'

/** Repeated partitions, crashes and restarts, in virtual time. */
export const check: Check = seedCheck({
  name: 'partition',
  title: 'two sides of a partition never both have a majority, and the cluster heals once the faults stop',
  seeds: { small: 4, full: 60 },
  runSeed: runPartitionSeed,
  summarize(report, outcomes) {
    reportTotals(report, outcomes, {
      splitS: 'seconds in which one side had a majority',
      leaderlessS: 'seconds in which no side had a majority',
    })
    report.figure('longest time to heal', Math.max(...outcomes.map(({ healedAfterS }) => healedAfterS)), 's')
  },
})
