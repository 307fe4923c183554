import { runSplitCluster, type SplitPlan, type SplitResult } from '../../e2e/in-process-cluster/split-cluster.ts'
import { runInChild } from '../../support/run-in-child.ts'
import type { Check, Report } from '../check.ts'

interface Variant {
  /** The mechanism that is expected to heal the partition. */
  readonly by: string
  readonly plan: SplitPlan
}

const FULL: SplitPlan = { nodes: 40, settings: { profile: 'lan' }, partitionMs: 30_000, healTimeoutMs: 180_000 }
const BY_RECONNECTION = 'reconnection'

/** Nodes keep gossiping to dead members for a while. After that, only periodic reconnection can heal a partition. */
const VARIANTS: Readonly<Record<'small' | 'full', readonly Variant[]>> = {
  small: [
    {
      by: BY_RECONNECTION,
      plan: {
        nodes: 12,
        settings: {
          swim: {
            probeIntervalMs: 100,
            probeTimeoutMs: 50,
            gossipIntervalMs: 20,
            gossipToTheDeadMs: 1,
            pushPullIntervalMs: 5000, // updates that gossip missed wait for the next push/pull
            streamTimeoutMs: 500,
          },
          serf: { reconnectIntervalMs: 500 },
        },
        partitionMs: 5000,
        maxPartitionMs: 60_000,
        healTimeoutMs: 90_000,
      },
    },
  ],
  full: [
    { by: 'default settings', plan: FULL },
    { by: BY_RECONNECTION, plan: { ...FULL, settings: { profile: 'lan', swim: { gossipToTheDeadMs: 1 } } } },
  ],
}

/** The fraction of views that must show the other half as failed for the partition to count. */
const MIN_FAILED = 0.9

/** The cluster heals by itself once the network does. */
export const check: Check = {
  name: 'partition-healing',
  title: 'a cluster that was partitioned into halves heals by itself, even though every seed is dead',
  async run(size, report, signal) {
    const progress = (text: string): void => report.progress(text)
    for (const { by, plan } of VARIANTS[size]) {
      const result =
        size === 'full'
          ? await runInChild<SplitResult>('test/e2e/in-process-cluster/split-process.js', plan, { progress, signal })
          : await runSplitCluster(plan, progress)
      reportResult(report, by, plan, result)
    }
  },
}

function reportResult(report: Report, by: string, plan: SplitPlan, result: SplitResult): void {
  const figure = (name: string, value: number | string, unit: string): void =>
    report.figure(`${by}: ${name}`, value, unit)
  figure('nodes', plan.nodes, '')
  figure('dead seeds detected by every node after', result.seedsFailedAfterMs / 1000, 's')
  figure('partitioned for', plan.partitionMs / 1000, 's')
  figure('each half declared the other failed after', seconds(result.separatedAfterMs), 's')
  figure('views showing the other half as failed when the partition ended', result.failedViews, `of ${result.views}`)
  figure('converged again after', seconds(result.mergedAfterMs), 's')
  figure('nodes that received an event afterwards', result.received, `of ${result.live}`)
  const wasPartitioned = result.failedViews >= result.views * MIN_FAILED
  report.expect(wasPartitioned, `${by}: the halves did not declare each other failed, so the partition had no effect`)
  report.expect(result.mergedAfterMs !== undefined, `${by}: the cluster did not heal within ${plan.healTimeoutMs} ms`)
  report.expect(result.received === result.live, `${by}: an event reached ${result.received} of ${result.live} nodes`)
}

function seconds(ms: number | undefined): number | string {
  return ms === undefined ? 'never' : ms / 1000
}
