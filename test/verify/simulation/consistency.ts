import type { ClientBehavior } from '../../features/store/clients.ts'
import { runConsistencySeed } from '../../features/store/run-consistency-seed.ts'
import type { Check, Report } from '../check.ts'
import { seedCheck, sum, reportTotals } from '../seed-check.ts'

/** Deliberately faulty clients that the consistency checker must catch. */
const FAULTY_CLIENTS: Readonly<Record<Exclude<ClientBehavior, 'correct'>, string>> = {
  'bypasses-session': 'clients that see effects without causes',
  'drops-token': 'clients that move without a token',
}
const MAX_FAULTY_SEEDS = 50

/** Checks the histories of store clients under random faults, in virtual time. */
export const check: Check = seedCheck({
  name: 'consistency',
  title:
    'through partitions, crashes and moves between nodes, store clients get causal consistency and read their own writes',
  seeds: { small: 6, full: 150 },
  runSeed: runConsistencySeed,
  summarize(report, outcomes) {
    reportTotals(report, outcomes, {
      operations: 'reads and writes',
      moves: 'moves to another node',
      waits: 'moves that had to wait',
      hiddenReads: 'reads that a session made causal',
      wiped: 'disks lost',
    })
    report.figure('clients that waited for a lost write', sum(outcomes, 'abandoned'))
    if (outcomes.length > 1) detectFaultyClients(report, Math.min(outcomes.length, MAX_FAULTY_SEEDS))
  },
})

/** Shows that the checker can fail, by running it on the faulty clients. */
function detectFaultyClients(report: Report, seeds: number): void {
  for (const [behavior, name] of Object.entries(FAULTY_CLIENTS)) {
    let found = 0
    for (let seed = 1; seed <= seeds; seed++)
      if (runConsistencySeed(seed, behavior as ClientBehavior).failure !== undefined) found++
    report.figure(`violations found in ${seeds} runs with ${name}`, found)
    report.expect(found > 0, `no violation was found with ${name}`)
  }
}
