import { type RumorOutcome, runRumorSeed } from '../../features/rumor/run-rumor-seed.ts'
import { VARIANTS } from '../../features/rumor/variants.ts'
import type { Check, Report } from '../check.ts'
import { seedCheck, sum, reportTotals } from '../seed-check.ts'

/** Rumor mongering under random faults, in virtual time. */
export const check: Check = seedCheck({
  name: 'rumors',
  title:
    'under random faults, no node instance receives a rumor twice and memory stays bounded; afterwards, pull variants reach every node',
  seeds: { small: 14, full: 40 },
  runSeed: runRumorSeed,
  summarize(report, outcomes) {
    reportTotals(report, outcomes, {
      during: 'rumors during the faults',
      carried: 'rumors still spreading when the faults ended',
    })
    for (const name of new Set(VARIANTS.map((variant) => variant.name))) reportVariant(report, name, outcomes)
  },
})

/** Reports the residue of one variant. */
function reportVariant(report: Report, name: string, all: readonly RumorOutcome[]): void {
  const outcomes = all.filter(({ variant }) => variant === name)
  if (outcomes.length === 0) return
  const mean = (key: 'missedDuring' | 'missedAfter'): string =>
    ((100 * sum(outcomes, key)) / outcomes.length).toFixed(2)
  report.figure(`${name}: missed by`, `${mean('missedDuring')} % during faults, ${mean('missedAfter')} % afterwards`)
}
