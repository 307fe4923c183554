import { createNode, type HearsayNode } from '../../packages/hearsay/src/index.ts'
import { newKey } from '../interop/key-cluster.ts'
import { waitUntil } from '../support/wait-until.ts'
import type { Check, CheckSize, Report } from './check.ts'

const ROTATIONS: Readonly<Record<CheckSize, number>> = { small: 5, full: 200 }
const NODES = 4
/** Between messages of each node, ms. */
const EVERY_MS = 5

/** Many changes of the key while much is sent. */
export const rotationCheck: Check = {
  name: 'rotation',
  title: 'the key is changed again and again under traffic, and no packet comes under a key that its receiver lacks',
  async run(size, report, signal) {
    const nodes: HearsayNode[] = []
    try {
      const key = newKey()
      for (let i = 0; i < NODES; i++) {
        const join = nodes.map(({ address }) => address)
        nodes.push(await createNode({ name: `n${i}`, bind: '127.0.0.1:0', key, join }))
      }
      await waitUntil('all are there', () => nodes.every((node) => node.members().length === NODES))
      await rotateUnderTraffic(nodes, ROTATIONS[size], report, signal)
    } finally {
      await Promise.all(nodes.map((node) => node.close()))
    }
  },
}

async function rotateUnderTraffic(
  nodes: readonly HearsayNode[],
  rotations: number,
  report: Report,
  signal: AbortSignal,
): Promise<void> {
  let [heard, removed] = [0, 0]
  for (const node of nodes) node.on('broadcast', () => heard++)
  const traffic = setInterval(() => {
    for (const node of nodes) void node.broadcast('x'.repeat(200)).catch(() => {}) // the end may come first
  }, EVERY_MS)
  try {
    for (let i = 0; i < rotations; i++) {
      signal.throwIfAborted()
      if (i % 20 === 0) report.progress(`rotation ${i + 1} of ${rotations}`)
      for await (const { phase } of (nodes[i % NODES] as HearsayNode).keys.rotate())
        removed += Number(phase === 'removed')
    }
  } finally {
    clearInterval(traffic)
  }
  const drops = nodes.map((node) => node.stats().dropped['ERR_WRONG_KEY'] ?? 0).reduce((sum, count) => sum + count, 0)
  report.figure('rotations brought to their end', `${removed} of ${rotations}`)
  report.figure('messages delivered meanwhile', heard)
  report.figure('packets under an unknown key', drops)
  report.expect(removed === rotations, `only ${removed} of ${rotations} rotations removed the old key`)
  report.expect(heard > 0, 'there was no traffic')
  report.expect(drops === 0, `${drops} packets were dropped for their key`)
}
