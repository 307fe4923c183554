import { deriveSeed, randomInt, Rng } from 'hearsay-common'
import type { GossipSubConfig } from 'hearsay-extras/unstable'
import type { Experiment, Measurement, RunContext } from '../experiment.ts'
import { yieldToEventLoop, quantile } from '../measure.ts'
import { linkLatency, randomLinks, TopicNet } from './topic-net.ts'

const SETUP = {
  nodes: 200,
  dials: 20,
  messages: 20,
  everyMs: 4000,
  minLatencyMs: 45,
  maxLatencyMs: 130,
  /**
   * The speed of a home uplink: 25 Mbit/s. At this speed, the time to send 128 KiB is shorter than the latency of any
   * link.
   */
  bytesPerSecond: 3_125_000,
  largeBytes: 128 * 1024,
  smallBytes: 1000,
} as const

/**
 * Measures how many duplicates of large messages are avoided by IDONTWANT (v1.2). Also checks that small messages are
 * unaffected.
 */
export const gossipSubDontWant: Experiment = {
  id: 'gossipsub-dont-want',
  title: 'GossipSub: IDONTWANT suppresses duplicates of large messages',
  source: 'libp2p/specs, pubsub/gossipsub v1.2; Lighthouse and mainnet figures of 2025 for the direction',
  seconds: 13,
  parameters: {
    nodes: SETUP.nodes,
    'link latency': '45 to 130 ms',
    'uplink per node': '25 Mbit/s, with an unbounded queue',
    messages: '20 of 128 KiB, 20 of 1000 bytes',
  },
  claims: [
    {
      id: 'fewer-duplicates',
      text: 'At least a fifth of the duplicates of 128 KiB messages are avoided (share)',
      measure: 'duplicates saved, large',
      provenance: 'pilot',
      band: { min: 0.2 },
    },
    {
      id: 'latency-unchanged',
      text: 'Delivery is no slower: 95th percentile latency relative to no IDONTWANT',
      measure: 'p95, large, times',
      provenance: 'pilot',
      band: { max: 1.02 },
    },
    {
      id: 'small-messages-unaffected',
      text: 'No duplicates are avoided for messages below the size threshold (share)',
      measure: 'duplicates saved, small',
      published: 0,
      provenance: 'pilot',
      band: { min: 0, max: 0 },
    },
    {
      id: 'delivered',
      text: 'Every message reaches every node',
      measure: 'delivered',
      published: 1,
      provenance: 'pilot',
      band: { min: 1, max: 1 },
    },
  ],
  run: measure,
}

interface DontWantRun {
  /** Duplicate copies per delivery. */
  readonly duplicates: number
  readonly p95Ms: number
  readonly deliveredShare: number
}

/**
 * Publishes messages of `bytes` bytes and measures duplicates and latency.
 *
 * @param useDontWant - Whether IDONTWANT is enabled, with the default size threshold.
 */
function runDontWant(seed: number, bytes: number, useDontWant: boolean, nodes: number): DontWantRun {
  const { dials, messages, everyMs, minLatencyMs, maxLatencyMs, bytesPerSecond } = SETUP
  const disabled = { options: { dontWantBytes: 0x40000000 } }
  const config: GossipSubConfig = { modes: { floodPublish: false }, ...(useDontWant ? {} : disabled) }
  const net = new TopicNet({
    seed,
    links: randomLinks(seed, nodes, dials),
    network: {
      latency: linkLatency(seed, minLatencyMs, maxLatencyMs, 0),
      bandwidth: { bytesPerSecond, queueBytes: 0x7fffffff },
    },
    configOf: () => config,
  })
  const rng = new Rng(deriveSeed(seed, 0x31))
  net.sim.run(10_000)
  for (let i = 0; i < messages; i++) {
    net.publish(
      randomInt(() => rng.next(), nodes),
      new Uint8Array(bytes).fill(i),
    )
    net.sim.run(everyMs)
  }
  net.sim.run(10_000)
  const delivered = net.delays.length
  return {
    duplicates: net.count('messagesSent') / delivered - 1,
    p95Ms: quantile(net.delays, 0.95),
    deliveredShare: delivered / (messages * (nodes - 1)),
  }
}

async function measure({ seed, scale, signal, progress }: RunContext): Promise<Record<string, Measurement>> {
  const nodes = Math.max(40, Math.ceil(SETUP.nodes * scale))
  const run = async (bytes: number, useDontWant: boolean): Promise<DontWantRun> => {
    await yieldToEventLoop(signal)
    return runDontWant(seed, bytes, useDontWant, nodes)
  }
  const before = await run(SETUP.largeBytes, false)
  const after = await run(SETUP.largeBytes, true)
  progress(0.5)
  const small = await run(SETUP.smallBytes, false)
  const smallAfter = await run(SETUP.smallBytes, true)
  progress(1)
  const shares = [before, after, small, smallAfter].map(({ deliveredShare }) => deliveredShare)
  return {
    'duplicates saved, large': { value: 1 - after.duplicates / before.duplicates },
    'p95, large, times': { value: after.p95Ms / before.p95Ms },
    'duplicates saved, small': { value: 1 - smallAfter.duplicates / small.duplicates },
    delivered: { value: Math.min(...shares) },
  }
}
