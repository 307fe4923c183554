import { costsAtRest, type RestPlan } from '../crowd/agents-at-rest.ts'
import { findPeer, missingPeer } from '../support/peers.ts'
import type { Check } from './check.ts'

const PLANS: Readonly<Record<'small' | 'full', RestPlan>> = {
  small: { members: 10, seconds: 2 },
  full: { members: 100, seconds: 60 },
}
/** Node itself takes some 40 MiB, HTTP and the rest as much again; what one member more costs is not to be seen there. */
const MAX_MIB = 160
const MAX_CPU_PERCENT = 5

/** What an agent costs while nothing happens, beside Serf's. */
export const atRestCheck: Check = {
  name: 'at-rest',
  title: 'an agent among a hundred members at rest takes a few percent of a core; its memory is told beside Serf’s',
  smallLimitMs: 180_000,
  async run(size, report) {
    const program = findPeer('serf')
    if (program === undefined) return report.skip(missingPeer('serf'))
    const plan = PLANS[size]
    const costs = await costsAtRest(program, plan)
    report.figure('members', plan.members)
    for (const [kind, { residentMiB, cpuPercent }] of Object.entries(costs)) {
      report.figure(`${kind}: memory`, residentMiB, 'MiB')
      report.figure(`${kind}: CPU`, cpuPercent, '% of a core')
    }
    const { residentMiB, cpuPercent } = costs.hearsay
    report.expect(residentMiB > 0 && residentMiB <= MAX_MIB, `${residentMiB.toFixed(0)} MiB`)
    if (size === 'full') report.expect(cpuPercent <= MAX_CPU_PERCENT, `${cpuPercent.toFixed(1)} % of a core`)
  },
}
