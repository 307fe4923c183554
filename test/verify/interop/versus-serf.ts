import { compareClusters, describeComparison } from '../../../bench/node/cluster/report.ts'
import { type BothClusters, CLUSTER_PLAN, measureClusters } from '../../../bench/node/cluster/measure-cluster.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { inProject } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Check } from '../check.ts'

const SMALL_PLAN = { nodes: 3, kills: 1, pauses: 1, events: 5, joins: 1, idleSeconds: 2 }

/** Runs the `cluster` benchmark against its limits. The small size checks only that no event is lost, not timing. */
export const check: Check = {
  name: 'versus-serf',
  title:
    'as fast as Serf at detecting failures, over three times as fast at delivering events, at most 2.5 times as slow at joining, and as quiet when idle, apart from the catalog',
  smallTimeoutMs: 120_000,
  async run(size, report, signal) {
    const serf = findPeer('serf')
    if (serf === undefined) return report.skip(missingPeer('serf'))
    const plan = size === 'full' ? CLUSTER_PLAN : SMALL_PLAN
    const progress = (text: string): void => report.progress(text)
    const figures = size === 'full' ? await runBenchmark(signal) : await measureClusters({ ...plan, serf, progress })
    for (const row of compareClusters(figures.serf, figures.hearsay)) {
      report.note(describeComparison(row))
      for (const { name, value, limit } of row.ratios) {
        report.figure(`${row.metric}, ${name}, hearsay/serf`, value)
        if (size === 'full')
          report.target(value <= limit, `${row.metric}: ${name} ratio ${value.toFixed(2)} > ${limit}`)
      }
    }
    report.figure('events lost by hearsay', figures.hearsay.lostEvents, `of ${plan.events}`)
    report.figure('events lost by Serf', figures.serf.lostEvents, `of ${plan.events}`)
    report.expect(figures.hearsay.lostEvents === 0, `${figures.hearsay.lostEvents} events did not reach every member`)
  },
}

/** Runs the benchmark in a separate process, which enters its own network namespace if it is allowed to. */
async function runBenchmark(signal: AbortSignal): Promise<BothClusters> {
  const script = inProject('.build/bench/node/cluster.bench.js')
  const end = await runProgram(process.execPath, [script, '--json'], { timeoutMs: BENCHMARK_TIMEOUT_MS, signal })
  if (end.code !== 0) throw new Error(`the benchmark exited with code ${end.code}: ${end.stderr.slice(-1000)}`)
  return JSON.parse(end.stdout) as BothClusters
}

const BENCHMARK_TIMEOUT_MS = 1_800_000
