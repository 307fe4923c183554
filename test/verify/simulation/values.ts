import { runValuesSeed } from '../../features/crdt/run-values-seed.ts'
import type { Check } from '../check.ts'
import { seedCheck, reportTotals } from '../seed-check.ts'

/** CRDTs under random faults, in virtual time. */
export const check: Check = seedCheck({
  name: 'values',
  title:
    'after random faults, all replicas of a CRDT are byte-identical and only digests are sent; a bounded counter is never oversold',
  seeds: { small: 3, full: 12 },
  runSeed: runValuesSeed,
  summarize(report, outcomes) {
    reportTotals(report, outcomes, {
      changes: 'changes',
      sold: 'decrements of the bounded counter',
      rejected: 'rejected decrements',
    })
    report.figure('longest time to agree', Math.max(...outcomes.map(({ agreedAfterS }) => agreedAfterS)), 's')
  },
})
