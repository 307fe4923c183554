import { ReplacedAgents } from '../interop/replaced-agents.ts'
import { findPeer, missingPeer } from '../support/peers.ts'
import type { Check, Report } from './check.ts'

const AGENTS = 5
/** How many are replaced, and then replaced back. */
const REPLACED = { small: 1, full: AGENTS }

/** What an operator does who goes over to hearsay, and back. */
export const swapCheck: Check = {
  name: 'swap',
  title:
    'the agents of a Serf cluster are replaced by hearsay’s one by one, and back: no event is lost, and nobody is seen failed, unless Serf misses a leave of Serf',
  smallLimitMs: 240_000,
  async run(size, report, signal) {
    const program = findPeer('serf')
    if (program === undefined) return report.skip(missingPeer('serf'))
    const cluster = await ReplacedAgents.start(program, AGENTS)
    try {
      const took: number[] = []
      for (const kind of ['hearsay', 'serf'] as const) {
        for (let i = 0; i < REPLACED[size]; i++) {
          signal.throwIfAborted()
          report.progress(`agent ${i + 1} becomes ${kind}`)
          took.push(await cluster.replace(i, kind))
        }
      }
      await cluster.end()
      tell(report, cluster, took)
    } finally {
      await cluster.stop()
    }
  },
}

function tell(report: Report, cluster: ReplacedAgents, took: readonly number[]): void {
  const { events, accused, missedLeaves, misheard } = cluster
  report.figure('agents replaced', took.length)
  report.figure('longest time until all saw all alive again', Math.max(...took), 'ms')
  report.figure('events meanwhile', events)
  report.figure('leaves of Serf that Serf took for failures', missedLeaves)
  report.expect(events > 0, 'there were no events')
  report.expect(accused.length === 0, `seen failed: ${accused.join('; ')}`)
  report.expect(misheard.length === 0, `not heard once: ${misheard.slice(0, 10).join('; ')}`)
}
