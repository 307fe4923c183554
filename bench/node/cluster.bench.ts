import { spawnSync } from 'node:child_process'
import { networkNamespacePrefix } from '../../test/support/network-namespace.ts'
import { findPeer } from '../../test/support/peers.ts'
import { compareClusters, describeComparison } from './cluster/report.ts'
import { CLUSTER_PLAN, measureClusters } from './cluster/measure-cluster.ts'

const ISOLATED = 'HEARSAY_BENCH_ALONE'

/**
 * `npm run bench -- cluster [--json]`: compares five Serf agents with five hearsay agents, running at the same time on
 * the same machine with the same LAN settings. If permitted, the benchmark first moves into its own network namespace
 * so that idle packets are counted exactly.
 */
const wrapper = process.env[ISOLATED] === '1' ? [] : networkNamespacePrefix()
if (wrapper.length > 0) runIsolated(wrapper)
else await run(process.argv.includes('--json'))

function runIsolated([program, ...wrapperArgs]: readonly string[]): void {
  const args = [...wrapperArgs, process.execPath, ...process.argv.slice(1)]
  const { status } = spawnSync(program as string, args, { stdio: 'inherit', env: { ...process.env, [ISOLATED]: '1' } })
  process.exitCode = status ?? 1
}

async function run(isJson: boolean): Promise<void> {
  const serf = findPeer('serf')
  if (serf === undefined) {
    process.stderr.write('serf is not installed: apt-get install serf\n')
    process.exitCode = 1
    return
  }
  const progress = (text: string): boolean => process.stderr.write(`  … ${text}\n`)
  const figures = await measureClusters({ ...CLUSTER_PLAN, serf, progress })
  if (isJson) {
    process.stdout.write(`${JSON.stringify(figures)}\n`)
    return
  }
  const lost = `serf ${figures.serf.lostEvents}, hearsay ${figures.hearsay.lostEvents}`
  process.stdout.write('times: min / median / p95 / max\n')
  for (const row of compareClusters(figures.serf, figures.hearsay)) process.stdout.write(`${describeComparison(row)}\n`)
  process.stdout.write(`events not delivered to all members within 5 s: ${lost}\n`)
}
