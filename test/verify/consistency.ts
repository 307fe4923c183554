import type { Conduct } from '../store/clients.ts'
import { runConsistencySeed } from '../store/run-consistency-seed.ts'
import type { Check, Report } from './check.ts'
import { seedCheck, sum, tellTried } from './seed-check.ts'

/** What is planted, and so must be found. */
const PLANTED: Readonly<Record<Exclude<Conduct, 'careful'>, string>> = {
  unveiled: 'clients that see effects without causes',
  forgetful: 'clients that move without a token',
}
const MAX_PLANTED = 50

/** Clients of stores under random faults, in virtual time, and what they have read. */
export const consistencyCheck: Check = seedCheck({
  name: 'consistency',
  title:
    'through partitions, crashes and moves clients of a store see no effect without its causes, and their own writes',
  seeds: { small: 6, full: 500 },
  runSeed: runConsistencySeed,
  tell(report, outcomes) {
    tellTried(report, outcomes, {
      operations: 'reads and writes',
      moves: 'moves to another node',
      waits: 'moves that had to wait',
      veiled: 'reads that a session made causal',
      wiped: 'disks lost',
    })
    report.figure('clients that waited for what was lost', sum(outcomes, 'disappointed'))
    if (outcomes.length > 1) findPlanted(report, Math.min(outcomes.length, MAX_PLANTED))
  },
})

/** A checker that finds nothing wrong there would show nothing. */
function findPlanted(report: Report, seeds: number): void {
  for (const [conduct, name] of Object.entries(PLANTED)) {
    let found = 0
    for (let seed = 1; seed <= seeds; seed++)
      if (runConsistencySeed(seed, conduct as Conduct).failure !== undefined) found++
    report.figure(`violations found in ${seeds} runs with ${name}`, found)
    report.expect(found > 0, `nothing was found wrong with ${name}`)
  }
}
