import { runEventStorm, type StormPlan, type StormResult } from '../../e2e/in-process-cluster/event-storm.ts'
import type { Check, Report } from '../check.ts'

const PLANS: Readonly<Record<'small' | 'full', StormPlan>> = {
  small: { agents: 2, eventsPerSecond: 2000, seconds: 3 },
  full: { agents: 4, eventsPerSecond: 5000, seconds: 30 },
}
/** The memory that an agent may add to its idle size: a few thousand queued events plus uncollected garbage. */
const MAX_GROWTH_MIB = 200
/** At full size, the sender must offer this share of the planned events. */
const MIN_OFFERED_SHARE = 0.95

/** Far more user events than gossip is designed for. */
export const check: Check = {
  name: 'storm',
  title: 'at 5,000 user events per second, agents still answer probes and use bounded memory',
  async run(size, report, signal) {
    const plan = PLANS[size]
    const result = await runEventStorm(plan, signal)
    reportResult(report, result)
    const minOffered = size === 'full' ? MIN_OFFERED_SHARE * plan.eventsPerSecond * plan.seconds : 1
    report.expect(result.offered >= minOffered, `the sender offered only ${result.offered} events`)
  },
}

function reportResult(report: Report, result: StormResult): void {
  const { offered, delivered, falseDeaths, suspicions, idleMiB, maxMiB, slowestResponseMs, drainedAfterMs } = result
  report.figure('events offered', offered)
  report.figure('… delivered by the agent that delivered fewest', delivered)
  report.figure('suspicions', suspicions)
  report.figure('false deaths', falseDeaths.length)
  report.figure('memory of the largest agent when idle', idleMiB, 'MiB')
  report.figure('… at its peak', maxMiB, 'MiB')
  report.figure('slowest HTTP response', slowestResponseMs, 'ms')
  report.figure('queues drained after', drainedAfterMs, 'ms')
  report.expect(delivered > 0, 'no event was delivered')
  report.expect(falseDeaths.length === 0, `declared dead: ${falseDeaths.join('; ')}`)
  report.expect(maxMiB - idleMiB <= MAX_GROWTH_MIB, `an agent grew by ${(maxMiB - idleMiB).toFixed(0)} MiB`)
}
