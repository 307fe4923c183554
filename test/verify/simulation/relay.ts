import { runRelaySeed } from '../../features/relay/run-relay-seed.ts'
import type { Check } from '../check.ts'
import { seedCheck, sum, reportTotals } from '../seed-check.ts'

/** The fraction of seeds in which randomly placed unresponsive nodes may disconnect the graph. */
const MAX_DISCONNECTED_SHARE = 0.05

/** Relay protocols under random faults and with Byzantine peers, in virtual time. */
export const check: Check = seedCheck({
  name: 'relay',
  title:
    'after random faults, every message and batch reaches every live node once, despite unresponsive peers, forged bodies and short id collisions',
  seeds: { small: 15, full: 30 },
  runSeed: runRelaySeed,
  summarize(report, outcomes) {
    const evaluated = outcomes.filter(({ isPartitioned }) => !isPartitioned)
    reportTotals(report, evaluated, { carried: 'messages and batches held by a live node' })
    report.figure('… not delivered exactly once to every live node', sum(evaluated, 'incomplete'))
    reportTotals(report, evaluated, {
      timeouts: 'requests that timed out',
      rejected: 'bodies and batches that were rejected',
      collisions: 'short id collisions',
      fallbacks: 'batches reconstructed incorrectly from short ids',
    })
    const cutOff = outcomes.length - evaluated.length
    report.figure('seeds in which unresponsive nodes disconnected the graph', cutOff)
    report.expect(
      cutOff <= Math.max(1, MAX_DISCONNECTED_SHARE * outcomes.length),
      `${cutOff} seeds had a disconnected graph`,
    )
  },
})
