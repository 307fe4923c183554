import { runEventStorm, type StormPlan, type StormResult } from '../crowd/event-storm.ts'
import type { Check, Report } from './check.ts'

const PLANS: Readonly<Record<'small' | 'full', StormPlan>> = {
  small: { agents: 2, eventsPerSecond: 2000, seconds: 3 },
  full: { agents: 4, eventsPerSecond: 5000, seconds: 30 },
}
/** What an agent may need more than at rest: some thousand events that wait, and what a busy heap leaves lying about. */
const MAX_GROWTH_MIB = 200

/** Far more user events than gossip is for. */
export const stormCheck: Check = {
  name: 'storm',
  title: 'under 5,000 user events a second agents answer each other’s probes, and need bounded memory',
  smallLimitMs: 180_000,
  async run(size, report, signal) {
    const plan = PLANS[size]
    tell(report, await runEventStorm(plan, signal))
  },
}

function tell(report: Report, result: StormResult): void {
  const { offered, delivered, falseDeaths, suspicions, restMiB, maxMiB, slowestAnswerMs, calmAfterMs } = result
  report.figure('events offered', offered)
  report.figure('of them delivered by the agent with the fewest', delivered)
  report.figure('suspicions', suspicions)
  report.figure('found dead', falseDeaths.length)
  report.figure('memory of the largest agent at rest', restMiB, 'MiB')
  report.figure('at its most', maxMiB, 'MiB')
  report.figure('slowest answer over HTTP', slowestAnswerMs, 'ms')
  report.figure('all told after', calmAfterMs, 'ms')
  report.expect(delivered > 0, 'no event was delivered')
  report.expect(falseDeaths.length === 0, `found dead: ${falseDeaths.join('; ')}`)
  report.expect(maxMiB - restMiB <= MAX_GROWTH_MIB, `an agent grew by ${(maxMiB - restMiB).toFixed(0)} MiB`)
}
