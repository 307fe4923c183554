import { measureIdleCost, type IdlePlan } from '../../e2e/in-process-cluster/idle-cost.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check } from '../check.ts'

const PLANS: Readonly<Record<'small' | 'full', IdlePlan>> = {
  small: { members: 10, seconds: 2 },
  full: { members: 100, seconds: 60 },
}
/**
 * Node itself takes about 40 MiB, and the HTTP server and the rest as much again. The cost per member is negligible.
 */
const MAX_MIB = 160
const MAX_CPU_PERCENT = 5

/** The cost of an idle agent, compared with Serf. */
export const check: Check = {
  name: 'idle-cost',
  title: 'an idle agent in a 100-member cluster uses a few percent of a core; its memory is reported next to Serf’s',
  smallTimeoutMs: 180_000,
  async run(size, report) {
    const program = findPeer('serf')
    if (program === undefined) return report.skip(missingPeer('serf'))
    const plan = PLANS[size]
    const costs = await measureIdleCost(program, plan)
    report.figure('members', plan.members)
    for (const [kind, { residentMiB, cpuPercent }] of Object.entries(costs)) {
      report.figure(`${kind}: memory`, residentMiB, 'MiB')
      report.figure(`${kind}: CPU`, cpuPercent, '% of a core')
    }
    const { residentMiB, cpuPercent } = costs.hearsay
    report.expect(residentMiB > 0 && residentMiB <= MAX_MIB, `${residentMiB.toFixed(0)} MiB`)
    if (size === 'full') report.target(cpuPercent <= MAX_CPU_PERCENT, `${cpuPercent.toFixed(1)} % of a core`)
  },
}
