import { ReplacedAgents } from '../../interop/replaced-agents.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import type { Check, Report } from '../check.ts'

const AGENTS = 5
/** How many agents are replaced by hearsay, and then by Serf again. */
const REPLACED = { small: 1, full: AGENTS }

/** A rolling migration from Serf to hearsay and back. */
export const check: Check = {
  name: 'swap',
  title:
    'a Serf cluster migrates to hearsay one agent at a time, and back, with no lost event and no failure, except when Serf misses another Serf’s leave',
  smallTimeoutMs: 240_000,
  async run(size, report, signal) {
    const program = findPeer('serf')
    if (program === undefined) return report.skip(missingPeer('serf'))
    const cluster = await ReplacedAgents.start(program, AGENTS)
    try {
      const durationsMs: number[] = []
      for (const kind of ['hearsay', 'serf'] as const) {
        for (let i = 0; i < REPLACED[size]; i++) {
          signal.throwIfAborted()
          report.progress(`agent ${i + 1} becomes ${kind}`)
          durationsMs.push(await cluster.replace(i, kind))
        }
      }
      await cluster.end()
      reportResult(report, cluster, durationsMs)
    } finally {
      await cluster.stop()
    }
  },
}

function reportResult(report: Report, cluster: ReplacedAgents, durationsMs: readonly number[]): void {
  const { events, accused, missedLeaves, misdelivered } = cluster
  report.figure('agents replaced', durationsMs.length)
  report.figure('longest time to converge', Math.max(...durationsMs), 'ms')
  report.figure('events sent', events)
  report.figure('Serf leaves that Serf reported as failures', missedLeaves)
  report.expect(events > 0, 'there were no events')
  report.expect(accused.length === 0, `seen failed: ${accused.join('; ')}`)
  report.expect(misdelivered.length === 0, `not received exactly once: ${misdelivered.slice(0, 10).join('; ')}`)
}
