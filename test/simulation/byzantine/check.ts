import { ATTACKS, type Attack, type Defence, planOf, runPlan } from './run.ts'
import { replayedSeed } from '../../support/seed.ts'
import type { Check, Report } from '../../verify/check.ts'
import { reportTotals, seedCheck, sum } from '../../verify/seed-check.ts'

const EQUIVOCATOR_TARGET_MS = 5000

/** The defence against each attack, unless it is strict mode. */
const DEFENCES: Partial<Record<Attack, Defence>> = {
  equivocate: 'equivocation proofs',
  'drop selectively': 'retransmission',
  'turn after behaving well': 'reputation',
}

/** Returns the check, with the seeds from 1 to `lastSeed` at full size. */
export function byzantineCheck(name: string, lastSeed: number): Check {
  return seedCheck({
    name,
    title: 'in strict mode, 15% and 30% of colluding attackers forge nothing, stop no message and frame no member',
    seeds: { small: 1, full: lastSeed },
    isCheap: (seed) => seed % 2 === 0,
    runSeed: (seed) => runPlan(planOf(seed)),
    worker: 'test/simulation/byzantine/seed-worker.js',
    async summarize(report, outcomes) {
      const slowestMs = Math.max(...outcomes.map(({ equivocatorMs }) => equivocatorMs))
      reportTotals(report, outcomes, {
        owed: 'honest messages owed',
        forgeriesDropped: 'forgeries dropped',
        attackersQuarantined: 'attackers quarantined',
      })
      report.figure('honest messages delivered', (100 * sum(outcomes, 'delivered')) / sum(outcomes, 'owed'), '%')
      report.figure('equivocator quarantined everywhere, worst', slowestMs, `ms (target: ${EQUIVOCATOR_TARGET_MS})`)
      if (replayedSeed() === undefined) await removeDefences(report)
    },
  })
}

/** Shows that each attack, on its own, succeeds without its defence. */
async function removeDefences(report: Report): Promise<void> {
  for (const attack of ATTACKS) {
    const without = DEFENCES[attack] ?? 'strict mode'
    const nodes = attack === 'drop selectively' ? 40 : 10 // subscribers forward messages only if there are many
    const { successes } = await runPlan({ ...planOf(2), nodes, attacks: [attack], without })
    report.expect(attack in successes, `"${attack}" fails even without ${without}, so the check does not test it`)
    report.note(`${attack}, without ${without}: ${successes[attack]}`)
  }
}
