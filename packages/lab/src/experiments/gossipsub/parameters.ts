import { deriveSeed } from 'hearsay-common'
import {
  GossipSub,
  GOSSIPSUB_DEFAULTS,
  type GossipSubOptions,
  gossipSubOptions,
  PUBSUB_TAGS,
  type Rpc,
  subnets,
} from 'hearsay-extras/unstable'
import type { PeerId } from 'hearsay/core'
import { RecordingEnv } from 'hearsay/unstable'
import type { Experiment, Measurement, RunContext } from '../experiment.ts'
import { yieldToEventLoop, proportionOf } from '../measure.ts'
import { TOPIC } from './topic-net.ts'

/** The defaults in the v1.0 and v1.1 specifications. */
const SPECIFIED: Partial<GossipSubOptions> = {
  d: 6,
  dLow: 4,
  dHigh: 12,
  dLazy: 6,
  heartbeatMs: 1000,
  fanoutTtlMs: 60_000,
  historyLength: 5,
  historyGossip: 3,
  seenTtlMs: 120_000,
  gossipFactor: 0.25,
  pruneBackoffMs: 60_000,
  unsubscribeBackoffMs: 10_000,
  dScore: 4,
  dOut: 2,
  opportunisticTicks: 60,
  opportunisticPeers: 2,
}

/** The settings of Ethereum's consensus layer (consensus-specs, phase0 p2p-interface). */
const ETHEREUM: Partial<GossipSubOptions> = {
  d: 8,
  dLow: 6,
  dHigh: 12,
  dLazy: 6,
  heartbeatMs: 700,
  fanoutTtlMs: 60_000,
  historyLength: 6,
  historyGossip: 3,
  seenTtlMs: 2 * 32 * 12_000,
}

/** Checks the published GossipSub parameters and their consequences. */
export const gossipSubParameters: Experiment = {
  id: 'gossipsub-parameters',
  title: 'GossipSub: parameters of the specification and of Ethereum, and the probability that gossip reaches a peer',
  source: 'libp2p/specs, pubsub/gossipsub v1.0 and v1.1; ethereum/consensus-specs, phase0 p2p-interface',
  seconds: 1,
  parameters: { 'peers outside of the mesh': 40, rounds: 3 },
  claims: [
    {
      id: 'defaults',
      text: 'hearsay’s defaults match the specification (number of settings that differ)',
      measure: 'defaults that differ',
      published: 0,
      provenance: 'source',
      band: { min: 0, max: 0 },
    },
    {
      id: 'missed',
      text: 'All three rounds of gossip miss a peer outside the mesh with probability (3/4)³',
      measure: 'missed by three rounds',
      published: 0.421_875,
      provenance: 'formula',
      band: { min: 0.41, max: 0.434 },
    },
    {
      id: 'ethereum',
      text: 'With Ethereum’s settings, the mesh fills up to D peers',
      measure: 'mesh with Ethereum’s settings',
      published: 8,
      unit: 'peers',
      provenance: 'source',
      band: { min: 8, max: 8 },
    },
    {
      id: 'subnets',
      text: 'Attestations are spread over 64 subnets',
      measure: 'subnets',
      published: 64,
      provenance: 'source',
      band: { min: 64, max: 64 },
    },
  ],
  run: measure,
}

const OTHERS = 40
const TRIALS = 400

async function measure({ seed, scale, signal }: RunContext): Promise<Record<string, Measurement>> {
  const trials = Math.ceil(TRIALS * scale)
  let missed = 0
  for (let i = 0; i < trials; i++) {
    if (i % 50 === 0) await yieldToEventLoop(signal)
    missed += missedPeers(deriveSeed(seed, i))
  }
  const names = Object.keys(SPECIFIED) as (keyof GossipSubOptions)[]
  return {
    'defaults that differ': { value: names.filter((name) => GOSSIPSUB_DEFAULTS[name] !== SPECIFIED[name]).length },
    'missed by three rounds': proportionOf(missed, OTHERS * trials),
    'mesh with Ethereum’s settings': { value: meshSize(seed, ETHEREUM) },
    subnets: { value: subnets('attestations').count },
  }
}

/** Returns how many peers outside the mesh have received no IHAVE for a message after three heartbeats. */
function missedPeers(seed: number): number {
  const [layer, env] = node(seed, OTHERS + GOSSIPSUB_DEFAULTS.d, {})
  layer.publish(TOPIC, Uint8Array.of(1))
  env.takeSent()
  env.advance(layer, 3 * GOSSIPSUB_DEFAULTS.heartbeatMs)
  const notified = new Set<PeerId>()
  for (const { to, message } of env.takeSent()) if ((message as Rpc).control?.ihave !== undefined) notified.add(to)
  return OTHERS - notified.size
}

function meshSize(seed: number, options: Partial<GossipSubOptions>): number {
  const [layer, env] = node(seed, OTHERS, options)
  env.advance(layer, 2 * gossipSubOptions(options).heartbeatMs)
  return layer.meshOf(TOPIC).length
}

/** Creates a node. The node and all of its neighbors subscribe to the topic. */
function node(seed: number, peers: number, options: Partial<GossipSubOptions>): [GossipSub, RecordingEnv] {
  const env = new RecordingEnv({ seed })
  const neighbors = Array.from({ length: peers }, (_, i) => (i + 1) as PeerId)
  const layer = new GossipSub(env, { neighbors, sample: () => [] }, { options })
  layer.start()
  const subscriptions = [{ isOn: true, topic: TOPIC }]
  for (const peer of neighbors) layer.onMessage(peer, { tag: PUBSUB_TAGS.rpc, subscriptions })
  layer.subscribe(TOPIC)
  return [layer, env]
}
