import { FAULTS, layoutOf, OPERATIONS } from '../../simulation/deployments/layout.ts'
import { runLayout } from '../../simulation/deployments/run.ts'
import { restartOneOfTwo } from '../../simulation/deployments/small-clusters.ts'
import type { Check } from '../check.ts'
import { reportTotals, seedCheck } from '../seed-check.ts'

/** The guides' layouts under an orchestrator, in virtual time. See test/simulation/deployments/README.md. */
export const check: Check = seedCheck({
  name: 'deployments',
  title: 'the deployments of the guides lose no write, run nothing twice and end ready, without an operator',
  seeds: { small: 4, full: 200 },
  runSeed: (seed) => runLayout(layoutOf(seed)),
  worker: 'test/simulation/deployments/seed-worker.js',
  async summarize(report, outcomes) {
    const pairs = Math.min(outcomes.length + 2, 60)
    for (let seed = 1; seed <= pairs; seed++)
      for (const violation of await restartOneOfTwo(seed))
        report.expect(false, `two machines, seed ${seed}: ${violation}`)
    report.figure('runs on two machines', pairs)
    const applied = outcomes.flatMap((outcome) => outcome.applied)
    for (const step of [...OPERATIONS, ...FAULTS]) {
      const { length } = applied.filter((each) => each === step)
      report.figure(step, length)
      if (outcomes.length >= 100) report.expect(length > 0, `no run had a ${step}, so this case was not tested`)
    }
    report.figure('runs without any fault', outcomes.filter(({ layout }) => layout.isGraceful).length)
    if (outcomes.length >= 100)
      reportTotals(report, outcomes, { startsWithoutAMachine: 'cold starts without a machine' })
    reportTotals(report, outcomes, {
      writes: 'acknowledged writes',
      ringAnswers: 'answered ring requests',
      singletonRuns: 'runs of the singleton',
      cacheReads: 'cache reads',
    })
  },
})
