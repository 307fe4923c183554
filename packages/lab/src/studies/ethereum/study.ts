import { claim } from '../claim.ts'
import { counted } from '../measured.ts'
import { loadRegions } from '../regions.ts'
import { StudyOptionError } from '../run-study.ts'
import { quantile, type Study, type StudyClaim } from '../study.ts'
import { type Parameter, type Propagation, pushBlocks, runChain, type Setting } from './scenario.ts'

/** The mean time between blocks under proof of work. */
const BLOCK_INTERVAL_MS = 13_000

/**
 * Creates a claim about block timing. Such claims need virtual time, because loopback sockets have no latency or
 * bandwidth limit.
 */
const timed = (...fields: Parameters<typeof claim>): StudyClaim => ({ ...claim(...fields), needs: 'simulation' })

/** Blocks, votes and slashing proofs on GossipSub. */
export const study: Study<Parameter> = {
  name: 'ethereum',
  title: 'Ethereum: blocks, attestations and slashing',
  question: 'How fast do blocks and votes spread, and does every double vote yield a proof that reaches all nodes?',
  seconds: 12,
  parameters: {
    nodes: { default: 24, min: 4, max: 2000, integer: true, description: 'Honest nodes' },
    attackers: { default: 0.1, min: 0, max: 0.3, description: 'Nodes that withhold blocks, per honest node' },
    slots: {
      default: 4,
      min: 1,
      max: 100,
      integer: true,
      description: 'Slots with votes; 5 times as many blocks precede them',
    },
    slotMs: { default: 12_000, min: 1000, max: 20_000, description: 'Duration of a slot, in milliseconds' },
    blockKiB: { default: 100, min: 1, max: 1000, integer: true, description: 'Size of a block, in KiB' },
    uploadMbps: { default: 25, min: 10, max: 10_000, description: 'Upload rate of each node, in Mbit/s' },
    subnets: { default: 8, min: 1, max: 64, integer: true, description: 'Subnets, of which each node follows two' },
    votes: { default: 32, min: 2, max: 12_500, integer: true, description: 'Votes per slot: 1/32 of the validators' },
  },
  sizes: {
    small: { nodes: 5, attackers: 0.2, slots: 2, slotMs: 3000, blockKiB: 10, subnets: 2, votes: 4 },
    real: { nodes: 8, slots: 4, slotMs: 1500, subnets: 4, votes: 8 },
    full: { nodes: 200, slots: 2, subnets: 64, votes: 12_500 },
  },
  claims: [
    claim('guarantee', 'missing-proofs', { max: 0 }, 'Every double vote yields a proof that reaches every honest node'),
    claim('guarantee', 'double-votes', { min: 1 }, 'Validators voted twice'),
    claim('guarantee', 'wrongly-slashed', { max: 0 }, 'No node accepts a proof against an honest validator'),
    claim(
      'guarantee',
      'diverged-nodes',
      { max: 0 },
      'All honest nodes end with the same state, even a node that joins late',
    ),
    timed('pilot', 'proof-max-s', { max: 4 }, 'Gossip delivers every proof within a third of a slot'),
    timed('pilot', 'header-first-copies', { min: 0.9, max: 1.5 }, 'With headers first, a node downloads a block once'),
    timed('pilot', 'attackers-penalized', { min: 8 }, 'Nodes give a negative score to peers that withhold blocks'),
    timed('unsourced', 'header-first-p95-s', { max: 3 }, 'that 95% of nodes receive a block within 3 s'),
    {
      ...timed(
        'unsourced',
        'fork-rate-reduction',
        { min: 7.5 },
        'that faster relay cut the fork rate from 15% to 2%, which is a factor of 7.5. We divide the baseline’s fork rate by that of header-first',
      ),
      unit: '×',
    },
    timed(
      'unsourced',
      'bytes-saved-share',
      { min: 0.5, max: 0.7 },
      'that sending headers first saves 60% of the bytes',
    ),
    timed('unsourced', 'votes-in-4-s-share', { min: 0.998 }, 'that 99.8% of the votes arrive within 4 s'),
  ],
  memoryBytes: ({ nodes, attackers, slots, blockKiB, votes, subnets }) =>
    1e8 +
    4e4 * (nodes * (1 + attackers)) ** 2 +
    nodes * (3 + 6 * slots) * (1.5e5 + 1024 * blockKiB + (600 * votes) / subnets),
  async run(context) {
    const { nodes, subnets, uploadMbps, blockKiB, slots, votes } = context.parameters
    if (subnets > nodes || votes > 100 * nodes)
      throw new StudyOptionError(`with ${nodes} nodes, subnets must be at most ${nodes}, and votes ${100 * nodes}`)
    const { names: regions, latencyMs } = loadRegions(context.data, 10)
    const model = { regionLatencyMs: latencyMs, bandwidth: { bytesPerSecond: 125_000 * uploadMbps } }
    const run = <T>(strict: boolean, scenario: (setting: Setting) => Promise<T>): Promise<T> =>
      context.withNetwork({ ...model, strict }, (net) => scenario({ ...context, net, regions }))
    const push = async (design: 'sketch' | 'gossipsub') =>
      context.isReal ? undefined : run(false, (setting) => pushBlocks({ ...setting, progress: () => {} }, design))
    const sketch = await push('sketch')
    const whole = await push('gossipsub')
    const { phases, voteDelays, proofDelays, catchUpMs, counts } = await run(true, runChain)
    const inTime = voteDelays.filter((ms) => ms <= 4000).length / Math.max(1, counts['due-votes'])
    const proofSeconds = (quantile(proofDelays, 1) || 0) / 1000
    const m: Record<string, number> = { ...counts, 'votes-in-4-s-share': inTime, 'proof-max-s': proofSeconds }
    if (catchUpMs !== undefined) m['catch-up-s'] = catchUpMs / 1000
    const slowestVote = ((quantile(voteDelays, 1) || 0) / 1000).toFixed(2)
    const doubleVotes = counted(counts['double-votes'], 'double vote')
    const proofs =
      counts['missing-proofs'] === 0
        ? `Every double vote yielded a proof that reached all nodes. The run had ${doubleVotes}, and the slowest proof took ${proofSeconds.toFixed(1)} s.`
        : `Not every proof reached all nodes. The run had ${doubleVotes}, and a node lacked a proof in ${counted(counts['missing-proofs'], 'case')}.`
    const summary = [
      `${percent(inTime)} of the votes reached their subnet within 4 s, and the slowest took ${slowestVote} s. ${proofs}`,
    ]
    const { clean, attacked, defended } = phases
    if (!(sketch && whole && clean && attacked && defended)) return { summary, measurements: m, figures: [] }

    for (const [name, blocks] of Object.entries({ sketch, gossipsub: whole, 'header-first': clean })) {
      const p95 = p95Mean(blocks.delays)
      const forks = forkRate(blocks)
      const copies = blocks.bytes / 1024 / blockKiB
      Object.assign(m, { [`${name}-p95-s`]: p95, [`${name}-fork-rate`]: forks, [`${name}-copies`]: copies })
      m[`${name}-missed-blocks`] = nodes * blocks.delays.length - blocks.delays.flat().length
    }
    const compare = (format: (blocks: Propagation) => string): string =>
      `${format(clean)} with header-first, ${format(whole)} with gossipsub, and ${format(sketch)} with the baseline`
    summary.unshift(
      `A block reaches 95% of the ${nodes} nodes in ${compare(({ delays }) => `${p95Mean(delays).toFixed(2)} s`)}.`,
    )
    summary.push(
      `For each block, a node’s traffic in copies of that block is ${compare(({ bytes }) => (bytes / 1024 / blockKiB).toFixed(1))}. Header-first needs an extra round trip at each hop, but nodes spend no time uploading duplicates. In this run, it is ${p95Mean(clean.delays) < p95Mean(whole.delays) ? 'faster' : 'no faster'} than gossipsub.`,
      `Slow blocks matter most in a blockchain with miners, as Ethereum was before it had validators. If a miner finds a block before the previous one has reached it, the chain splits (a fork). From the measured delays and a block every ${BLOCK_INTERVAL_MS / 1000} s, we estimate that the share of blocks that fork would be ${compare((blocks) => percent(forkRate(blocks)))}.`,
    )
    m['fork-rate-reduction'] = forkRate(sketch) / forkRate(clean)
    m['bytes-saved-share'] = 1 - clean.bytes / sketch.bytes
    m['attacked-mean-s'] = mean(attacked.delays.flat()) / 1000
    m['defended-mean-s'] = mean(defended.delays.slice(-slots).flat()) / 1000
    let x = 0
    const series = Object.entries({ 'No attack': clean, Attack: attacked, 'Attack, with reputation': defended }).map(
      ([label, { delays }]) => ({ label, points: delays.map((ms) => ({ x: ++x, value: mean(ms) / 1000 })) }),
    )
    const figure = { title: 'Attackers withhold block bodies', xLabel: 'Block', yLabel: 'Mean delay (s)', series }
    return { summary, measurements: m, figures: [figure] }
  },
}

/**
 * Returns the probability of a fork. A fork occurs if a miner finds a block before it has received the previous block.
 */
function forkRate({ delays }: Propagation): number {
  return 1 - mean(delays.flat().map((ms) => Math.exp(-ms / BLOCK_INTERVAL_MS)))
}

/** Returns the mean time that a block took to reach 95% of the nodes, in seconds. */
function p95Mean(blocks: readonly number[][]): number {
  return mean(blocks.map((delays) => quantile(delays, 0.95) / 1000))
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length
}

function percent(share: number): string {
  return `${(100 * share).toFixed(1)}%`
}
