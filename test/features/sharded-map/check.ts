import type { Check } from '../../verify/check.ts'
import { reportTotals, seedCheck } from '../../verify/seed-check.ts'
import { instrumented, STATES } from './instruments.ts'
import { interruptHandover } from './interrupted-handover.ts'
import { findPlantedBug, PLANTED_BUGS } from './planted-bugs.ts'
import { runSeed } from './run.ts'

/** Seeds that reach the rarest states. If a change of the protocol makes them miss one, the nightly run still has others. */
const RARE_SEEDS = [385, 417, 431, 471, 543, 607]

/** Returns the check, with `full` seeds at its full size. */
export const mapCheck = (name: string, full: number): Check =>
  seedCheck({
    name,
    title:
      'a sharded map is linearizable through deploys and crashes, and keeps its other guarantees under random faults',
    seeds: { small: 5, full },
    runSeed,
    worker: 'test/features/sharded-map/seed-worker.js',
    async summarize(report, outcomes) {
      for (const world of new Set(outcomes.map((outcome) => outcome.world)))
        report.figure(`runs of ${world}`, outcomes.filter((outcome) => outcome.world === world).length)
      report.figure('runs with the default quorum', outcomes.filter(({ setup }) => setup.requireQuorum).length)
      reportTotals(report, outcomes, { operations: 'operations' })
      if (outcomes.length < 100) return
      const all = [...outcomes]
      for (const seed of RARE_SEEDS.filter((one) => one > outcomes.length)) {
        const outcome = await runSeed(seed)
        report.expect(outcome.failure === undefined, `seed ${seed}: ${outcome.failure}`)
        all.push(outcome)
      }
      const [failure, scripted] = await instrumented(1, interruptHandover)
      report.expect(failure === undefined, `an interrupted handover: ${failure}`)
      for (const state of STATES) {
        const { length } = [...all, { states: scripted }].filter(({ states }) => states.includes(state))
        report.figure(state, length, 'runs')
        report.expect(length > 0, `no run has reached "${state}"`)
      }
      for (const [bug, plant] of Object.entries(PLANTED_BUGS)) {
        const found = await findPlantedBug(plant)
        report.note(`${bug}: ${found?.split('\n')[0]}`)
        report.expect(found !== undefined, `the checker misses ${bug}`)
      }
    },
  })
