import { claim } from '../claim.ts'
import type { Study, StudyResult } from '../study.ts'
import { announce, compact, type Spread } from './layers.ts'
import { type Context, rebuildBlock, relayStorm } from './whole-nodes.ts'
import { loadBlock } from './workload.ts'

/** The Merkle root of block 702,861. */
export const REAL_ROOT = '407d72768cec1a244b7599af79f554055c72d6b2356c890f8c25abf797679022'
const OVERLAPS = [0, 50, 90, 100]
/** The number of transactions to relay when measuring the cost of announcements. They are taken from the block. */
const SAMPLE_SIZE = 100

const claims = [
  claim('guarantee', 'nodes-without-root', { max: 0 }, 'Every receiver of a compact block rebuilds the original block'),
  claim('guarantee', 'rebuilt-blocks', { min: 1 }, 'Blocks were rebuilt'),
  claim('guarantee', 'missing-deliveries', { max: 0 }, 'Every block and transaction reaches every node'),
  claim('guarantee', 'lost-payments', { max: 0 }, 'Even in a storm, every honest payment reaches every honest node'),
  claim('pilot', 'sketch-bytes-ratio', { min: 2 }, 'Pushing the compact block to all peers multiplies its bytes'),
  claim('pilot', 'delay-saved-share', { min: 0.7 }, 'Compact blocks remove most of the time to 90% of the nodes'),
  claim('unsourced', 'transaction-last-s', { min: 12 }, 'that a transaction took 12 s or more to reach all nodes'),
  claim('unsourced', 'block-saved-share', { min: 0.9 }, 'that compact blocks need 90% less data per block'),
  claim('unsourced', 'compact-p90-s', { max: 3 }, 'that a block reaches 90% of the nodes within 2 to 3 s'),
  claim('unsourced', 'node-saved-share', { min: 0.75 }, 'that compact blocks cut a node’s total traffic by 75%'),
  claim('unsourced', 'storm-saved-share', { min: 0.8 }, 'that rate limiting cut the extra traffic of a storm by 80%'),
]

/** Tests two cases: relaying a real block as a compact block, and relaying transactions during a spam storm. */
export const study: Study<keyof Context['parameters']> = {
  name: 'bitcoin',
  title: 'Bitcoin: compact blocks and a spam storm',
  question: 'How much traffic and time do compact blocks save, and what does a spam storm cost?',
  seconds: 12,
  parameters: {
    nodes: {
      default: 12,
      min: 2,
      max: 2000,
      integer: true,
      description: 'Whole nodes, which verify the block and endure the storm',
    },
    layerNodes: {
      default: 40,
      min: 2,
      max: 20_000,
      integer: true,
      description: 'Nodes of the large network, which run only the relay layers',
    },
    transactions: {
      default: 2500,
      min: 2,
      max: 6000,
      integer: true,
      description: 'Transactions in the generated block, without real data',
    },
    overlap: { default: 0.99, min: 0, max: 1, description: 'Share of the block’s transactions that a mempool holds' },
    uplinkMbps: { default: 20, min: 1, max: 10_000, description: 'Upload rate in the large network, in Mbit/s' },
    trickleMs: { default: 2000, min: 0, max: 5000, description: 'Mean delay of transaction announcements, in ms' },
    stormS: { default: 10, min: 1, max: 300, description: 'Duration of the storm, in seconds' },
    stormFactor: {
      default: 10,
      min: 2,
      max: 50,
      integer: true,
      description: 'Transaction rate in the storm, relative to 7 per second',
    },
  },
  sizes: {
    small: { nodes: 3, layerNodes: 10, transactions: 40, stormS: 1, trickleMs: 200 },
    real: { nodes: 6, layerNodes: 14, stormS: 1, trickleMs: 50 },
    full: { nodes: 100, layerNodes: 1000, stormS: 30 },
  },
  claims,
  memoryBytes: ({ nodes, layerNodes, transactions, stormS, stormFactor }) =>
    1e8 +
    (layerNodes + 4 * nodes) * Math.max(2500, transactions) * 350 +
    nodes * (stormS * stormFactor * 14_000 + nodes * 1000),
  run,
}

async function run(context: Context): Promise<StudyResult> {
  const { nodes, layerNodes, overlap, transactions, trickleMs, stormFactor } = context.parameters
  let steps = 0
  const step = async <T>(name: string, action: () => T): Promise<Awaited<T>> => {
    context.progress(steps++ / (OVERLAPS.length + 8), name)
    await context.checkpoint()
    return await action()
  }
  const block = loadBlock(context.data, context.random('block'), transactions)
  const root =
    context.data.realFiles.size > 0 ? REAL_ROOT : Buffer.from(block.header.subarray(36, 68)).reverse().toString('hex')
  const rebuilt = (await step('whole nodes', () => rebuildBlock(context, block))).filter(
    (found) => found === root,
  ).length
  const calm = await step('no storm', () => relayStorm(context, 1, 1))
  const storm = await step('storm', () => relayStorm(context, stormFactor, Number.POSITIVE_INFINITY))
  const limited = await step('storm with a rate limit', () => relayStorm(context, stormFactor, 1))

  const whole = Buffer.concat([block.header, ...block.transactions])
  const sample = context.random('sample').sample(block.transactions, SAMPLE_SIZE)
  const legacy = await step('full blocks', () => announce(context, [whole], 0))
  const relayed = await step('transactions', () => announce(context, sample, trickleMs))
  const sketch = await step('the baseline', () => compact(context, block, overlap, true))
  const sweep = new Map<number, Spread>()
  for (const x of new Set([...OVERLAPS, 100 * overlap].sort((a, b) => a - b)))
    sweep.set(x, await step(`${x}% overlap`, () => compact(context, block, x / 100)))
  const ours = sweep.get(100 * overlap) as Spread

  const overheadPerTransaction = (relayed.bytesPerNode - Buffer.concat(sample).length) / sample.length
  const transactionBytes = whole.length + overheadPerTransaction * block.transactions.length
  const blockSaved = 1 - ours.bytesPerNode / legacy.bytesPerNode
  const nodeSaved = (legacy.bytesPerNode - ours.bytesPerNode) / (legacy.bytesPerNode + transactionBytes)
  const stormSaved = (storm.bytes - limited.bytes) / Math.max(1, storm.bytes - calm.bytes)
  const percent = (share: number): string => `${Math.round(100 * share)}%`
  const cost = ({ bytesPerNode, p90S }: Spread): string =>
    `${Math.round(bytesPerNode / 1000)} kB and ${p90S.toFixed(2)} s`
  const change = (saved: number): string => `${percent(Math.abs(saved))} ${saved < 0 ? 'more' : 'less'}`
  const otherOverlaps = [...sweep].filter(([, spread]) => spread !== ours)
  const figure = (title: string, yLabel: string, valueOf: (spread: Spread) => number) => ({
    title,
    xLabel: 'Mempool overlap (%)',
    yLabel,
    isLogarithmic: true,
    series: [
      { label: 'Compact block', points: [...sweep].map(([x, spread]) => ({ x, value: valueOf(spread) })) },
      { label: 'Full block', points: [...sweep.keys()].map((x) => ({ x, value: valueOf(legacy) })) },
    ],
  })
  return {
    summary: [
      `At ${percent(overlap)} overlap, a compact block needs ${change(blockSaved)} traffic than a full block, and ${change(1 - ours.p90S / legacy.p90S)} time. A node must also relay the transactions themselves, so in total it has ${change(nodeSaved)} traffic.`,
      `We measure the traffic per node, and the time until 90% of ${layerNodes} nodes have the block. A full block takes ${cost(legacy)}, and a compact block takes ${cost(ours)}. At other overlaps, a compact block takes ${otherOverlaps.map(([x, spread]) => `${cost(spread)} at ${x}%`).join(', ')}.`,
      `Normally, a node asks three of its peers to send it new compact blocks without being asked. Its other peers only announce a block, and wait for a request. If all peers send the block unasked, the block takes ${cost(sketch)}. ${sketch.p90S < ours.p90S ? 'That is faster, because no node has to request the block' : 'That is no faster'}${sketch.bytesPerNode > ours.bytesPerNode ? ', and the extra traffic is the price of the duplicates' : ''}.`,
      `A spam storm with ${stormFactor} times the usual number of transactions makes honest nodes receive ${(storm.bytes / calm.bytes).toFixed(1)} times the usual traffic, in a separate test with ${nodes} nodes. If each node accepts only one low-fee transaction per second, there is ${change(stormSaved)} extra traffic.`,
    ],
    measurements: {
      'rebuilt-blocks': rebuilt,
      'nodes-without-root': nodes - 1 - rebuilt,
      'missing-deliveries': [legacy, relayed, sketch, ...sweep.values()].reduce(
        (sum, { missing }) => sum + Math.abs(missing),
        0,
      ),
      'lost-payments': [calm, storm, limited].reduce((sum, { lost }) => sum + Math.abs(lost), 0),
      'full-block-bytes': legacy.bytesPerNode,
      'full-block-p90-s': legacy.p90S,
      'compact-bytes': ours.bytesPerNode,
      'compact-p90-s': ours.p90S,
      'sketch-bytes-ratio': sketch.bytesPerNode / ours.bytesPerNode,
      'block-saved-share': blockSaved,
      'delay-saved-share': 1 - ours.p90S / legacy.p90S,
      'node-saved-share': nodeSaved,
      'transaction-last-s': relayed.lastS,
      'storm-bytes-ratio': storm.bytes / calm.bytes,
      'storm-saved-share': stormSaved,
    },
    figures: [
      figure('Traffic for one block', 'kB per node', ({ bytesPerNode }) => bytesPerNode / 1000),
      figure('Time until 90% of the nodes have the block', 'Seconds', ({ p90S }) => p90S),
      {
        title: 'Traffic during the spam storm',
        xLabel: 'Situation',
        yLabel: 'kB per honest node',
        series: [
          {
            label: 'Received',
            points: [
              { x: 'No storm', value: calm.bytes / 1000 },
              { x: 'Storm', value: storm.bytes / 1000 },
              { x: 'Storm, with the rate limit', value: limited.bytes / 1000 },
            ],
          },
        ],
      },
    ],
  }
}
