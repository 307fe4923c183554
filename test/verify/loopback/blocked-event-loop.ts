import {
  type BlockedLoopPlan,
  type BlockedLoopResult,
  runBlockedLoop,
} from '../../e2e/in-process-cluster/blocked-loop.ts'
import { runInChild } from '../../support/run-in-child.ts'
import type { Check, Report } from '../check.ts'

const PLANS: Readonly<Record<'small' | 'full', BlockedLoopPlan>> = {
  small: { nodes: 24, seconds: 6, blocks: 1, blockMs: 1200, deathTimeoutMs: 40_000 },
  full: { nodes: 200, seconds: 60, blocks: 2, blockMs: 2000, deathTimeoutMs: 90_000 },
}

/** A blocked event loop must not cause false failure detections. */
export const check: Check = {
  name: 'blocked-event-loop',
  title: 'real nodes that share an event loop that is blocked for seconds never declare each other dead',
  async run(size, report, signal) {
    const plan = PLANS[size]
    const progress = (text: string): void => report.progress(text)
    const result =
      size === 'full'
        ? await runInChild<BlockedLoopResult>('test/e2e/in-process-cluster/blocked-loop-process.js', plan, {
            progress,
            signal,
          })
        : await runBlockedLoop(plan, progress)
    reportResult(report, plan, result)
  },
}

function reportResult(report: Report, plan: BlockedLoopPlan, result: BlockedLoopResult): void {
  report.figure('nodes', plan.nodes)
  report.figure('time', result.seconds, 's')
  report.figure('blocks of the event loop', `${result.pauses} of ${plan.blockMs}`, 'ms')
  report.figure('longest pause of the event loop', result.longestPauseMs, 'ms')
  report.figure('false deaths', result.falseDeaths.length)
  report.figure('suspicions', result.suspicions)
  report.figure('refutations', result.refutations)
  report.figure('worst health score', result.worstHealth)
  report.figure('packets sent per node', result.packetsPerSecond, '/s')
  report.figure('bytes sent per node', result.bytesPerSecond, '/s')
  report.figure('streams', result.streams)
  report.figure('CPU', result.cpuPercent, '% of a core')
  report.figure('real failure detected by every node after', (result.deathSeenAfterMs ?? Number.NaN) / 1000, 's')
  for (const death of result.falseDeaths.slice(0, 20)) report.expect(false, `a false death: ${death}`)
  for (const text of result.notAlive.slice(0, 20)) report.expect(false, `at the end: ${text}`)
  report.expect(result.longestPauseMs >= plan.blockMs * 0.9, 'the event loop was not blocked')
  report.expect(result.packetsPerSecond > 0.5, 'too few packets were sent')
  for (const [code, count] of Object.entries(result.dropped)) report.expect(false, `${count} messages dropped: ${code}`)
  report.expect(
    result.deathSeenAfterMs !== undefined,
    `a real failure was not detected within ${plan.deathTimeoutMs} ms`,
  )
}
