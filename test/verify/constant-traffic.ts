import type { HearsayNode } from '../../packages/hearsay/src/node/hearsay-node.ts'
import { virtualNetwork } from '../../packages/hearsay/src/testing/index.ts'
import type { Check, Report } from './check.ts'

const SIZES = { small: [8, 32], full: [8, 64, 256] }
const SEEDS = ['n0', 'n1', 'n2']
const SETTLE_LIMIT_MS = 120_000
/** After everybody sees everybody, until the news of it has been told and the overlay of broadcasts has come to rest. */
const CALM_MS = 300_000
const MEASURED_MS = 60_000
/**
 * A ping and an ack for the probe that it makes, the same for the one it answers: two sent a second in the lan profile.
 * The rest is for the overlay of broadcasts, and tables that are exchanged.
 */
const MAX_PER_SECOND = 2.25

/** What a node sends in peace must not grow with the cluster. */
export const constantTrafficCheck: Check = {
  name: 'constant-traffic',
  title: 'in peace a node sends about two packets per second, however large the cluster',
  smallLimitMs: 60_000,
  async run(size, report) {
    for (const nodes of SIZES[size]) {
      report.progress(`${nodes} nodes`)
      const perSecond = await packetsPerNodeAndSecond(nodes, report)
      report.figure(`packets sent per node and second, ${nodes} nodes`, perSecond)
      report.expect(perSecond > 0.5, `${nodes} nodes are silent`)
      report.expect(perSecond <= MAX_PER_SECOND, `${nodes} nodes send ${perSecond.toFixed(2)} packets/s each`)
    }
  },
}

/** Nothing is lost there, so what is read is what was sent. */
async function packetsPerNodeAndSecond(count: number, report: Report): Promise<number> {
  const net = virtualNetwork({ seed: count, latency: { kind: 'uniform', minMs: 0.2, maxMs: 2 } })
  const nodes: HearsayNode[] = []
  for (let i = 0; i < count; i++) nodes.push(await net.createNode({ name: `n${i}`, join: SEEDS.slice(0, i) }))
  const isWhole = (): boolean => nodes.every((node) => node.members().length === count)
  const wholeAfterMs = await net.until(isWhole, SETTLE_LIMIT_MS)
  report.expect(wholeAfterMs !== undefined, `${count} nodes did not all see each other within ${SETTLE_LIMIT_MS} ms`)
  await net.advance(CALM_MS)
  const packets = (): number => nodes.reduce((sum, node) => sum + node.stats().packetsReceived, 0)
  const before = packets()
  await net.advance(MEASURED_MS)
  return (packets() - before) / count / (MEASURED_MS / 1000)
}
