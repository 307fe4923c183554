import { runOutage } from '../../simulation/deployments/short-outage.ts'
import type { Check } from '../check.ts'
import { reportTotals, seedCheck } from '../seed-check.ts'

// regression: short-network-outage-empties-keys
/** Cuts off a member, a host or the switch, or blocks two workers, in virtual time. */
export const check: Check = seedCheck({
  name: 'short-outage',
  title:
    'in an outage of 3 to 25 s, no key of a map is read as absent or lost, and only the need for a quorum fails a call',
  seeds: { small: 12, full: 400 },
  runSeed: runOutage,
  worker: 'test/simulation/deployments/short-outage-worker.js',
  summarize: (report, outcomes) =>
    reportTotals(report, outcomes, { operations: 'changes of carts', singletons: 'singletons in a switch outage' }),
})
