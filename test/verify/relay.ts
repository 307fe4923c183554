import { runRelaySeed } from '../relay/run-relay-seed.ts'
import type { Check } from './check.ts'
import { seedCheck, sum, tellTried } from './seed-check.ts'

/** Random nodes that do not answer hardly ever surround others. */
const MAX_CUT_OFF = 0.05

/** Relays under random faults, and among nodes that do not answer or lie, in virtual time. */
export const relayCheck: Check = seedCheck({
  name: 'relay',
  title:
    'after random faults every message and batch that somebody has reaches every live node once, whatever those do who never answer, send other bodies, or have short ids that collide',
  seeds: { small: 15, full: 500 },
  runSeed: runRelaySeed,
  tell(report, outcomes) {
    const judged = outcomes.filter(({ isCutOff }) => !isCutOff)
    tellTried(report, judged, { carried: 'messages and batches that somebody had' })
    report.figure('of these, not at every live node exactly once', sum(judged, 'incomplete'))
    tellTried(report, judged, {
      timeouts: 'requests that were not answered in time',
      rejected: 'bodies and batches that were rejected',
      collisions: 'short ids that fitted two items',
      fallbacks: 'batches that short ids made something else of',
    })
    const cutOff = outcomes.length - judged.length
    report.figure('seeds in which nodes that do not answer lay between others', cutOff)
    report.expect(cutOff <= Math.max(1, MAX_CUT_OFF * outcomes.length), `${cutOff} seeds were cut off`)
  },
})
