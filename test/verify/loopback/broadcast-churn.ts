import { type LossyChurnPlan, type LossyChurnResult, runLossyChurn } from '../../features/topics/lossy-churn.ts'
import { runInChild } from '../../support/run-in-child.ts'
import type { Check, Report } from '../check.ts'

const PLANS: Readonly<Record<'small' | 'full', LossyChurnPlan>> = {
  small: { nodes: 10, churning: 4, churnMs: 500, seconds: 5, rate: 10, loss: 0.2, seed: 1 },
  full: { nodes: 30, churning: 10, churnMs: 500, seconds: 60, rate: 20, loss: 0.2, seed: 1 },
}

/** Messages from live publishers reach every long-lived subscriber despite packet loss and churn. */
export const check: Check = {
  name: 'broadcast-churn',
  title: 'real nodes lose no published message under churn, with 20% of datagrams lost and of TCP segments delayed',
  async run(size, report, signal) {
    const plan = PLANS[size]
    const progress = (text: string): void => report.progress(text)
    const result =
      size === 'full'
        ? await runInChild<LossyChurnResult>('test/features/topics/lossy-churn-process.js', plan, { progress, signal })
        : await runLossyChurn(plan, progress, signal)
    reportResult(report, plan, result)
  },
}

function reportResult(report: Report, plan: LossyChurnPlan, result: LossyChurnResult): void {
  report.figure('nodes', `${plan.nodes}, ${plan.churning} of them churning`)
  report.figure('nodes started', result.starts)
  report.figure('nodes stopped without leaving', result.stops)
  report.figure('datagrams dropped on purpose', result.lostDatagrams)
  report.figure('TCP segments delayed on purpose', result.delayedSegments)
  report.figure('messages published', result.published, 'and received')
  report.figure('messages lost with their publisher', result.orphaned)
  report.figure('deliveries', result.deliveries)
  report.figure('missing', result.missing)
  report.figure('delivered twice', result.duplicates)
  report.figure('gaps reported', result.gaps)
  report.figure('deliveries by repair', result.repaired)
  report.figure('copies received', result.copies, 'per delivery')
  report.figure('bytes sent', result.bytesPerDelivery, 'per delivery')
  report.figure('delivery latency, median', result.p50Ms, 'ms')
  report.figure('delivery latency, p99', result.p99Ms, 'ms')
  report.figure('delivery latency, max', result.longestMs, 'ms')
  report.expect(result.published > plan.seconds, 'too few messages were published')
  report.expect(result.lostDatagrams + result.delayedSegments > 100, 'too few packets were dropped or delayed')
  report.expect(result.stops >= plan.seconds / 2, 'too few nodes were stopped')
  report.expect(result.missing === 0, `${result.missing} deliveries did not happen: ${result.missedBy.join('; ')}`)
  report.expect(result.duplicates === 0, `${result.duplicates} messages were delivered twice`)
  report.expect(result.gaps === 0, `${result.gaps} gaps were reported`)
}
