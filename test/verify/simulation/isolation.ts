import { BOUNDS_MS, runSickness } from '../../simulation/deployments/isolation.ts'
import type { Check } from '../check.ts'
import { seedCheck } from '../seed-check.ts'

// regression: crash-looping-release-stalls-the-healthy-server
/** Makes one server sick in nine ways, in virtual time, and watches the requests of the others. */
export const check: Check = seedCheck({
  name: 'isolation',
  title:
    'beside a sick server, no request of a healthy server fails or waits long, no session is lost, and limits stay exact',
  seeds: { small: 9, full: 63 },
  runSeed: runSickness,
  worker: 'test/simulation/deployments/isolation-worker.js',
  summarize(report, outcomes) {
    for (const kind of Object.keys(BOUNDS_MS)) {
      const runs = outcomes.filter(({ sickness }) => sickness === kind)
      const total = (figure: 'failed' | 'requests'): number => runs.reduce((sum, run) => sum + run[figure], 0)
      report.figure(`${kind}: failed requests`, `${total('failed')} of ${total('requests')}`)
      report.figure(`${kind}: slowest request`, Math.max(0, ...runs.map(({ slowestMs }) => slowestMs)), 'ms')
    }
  },
})
