import { deriveSeed, Rng, sampleItems } from 'hearsay-common'
import {
  GossipSub,
  type GossipSubConfig,
  peerScoreOptions,
  PUBSUB_TAGS,
  type Rpc,
  topicScoreOptions,
  unsignedPolicy,
} from 'hearsay-extras/unstable'
import { type Env, type Message, type PeerId, WrappedEnv } from 'hearsay/core'
import type { Channel } from 'hearsay/unstable'
import { quantile } from '../measure.ts'
import { linkLatency, randomLinks, TOPIC, TopicNet } from './topic-net.ts'

/** A Sybil attack on a GossipSub network. */
export interface Attack {
  readonly name: string
  readonly honest: number
  /** The number of Sybils per honest node. */
  readonly sybils: number
  /**
   * The fraction of honest nodes that each Sybil connects to. With `'target'`, the Sybils connect only to one
   * publisher.
   */
  readonly reach: number | 'target'
  /** The time at which the Sybils connect, in milliseconds. */
  readonly arriveMs: number
  /** The time at which the Sybils start dropping messages, in milliseconds. */
  readonly dropMs: number
  readonly drops: 'all' | 'half' | 'target'
}

/** The effect of an attack on the honest nodes. */
export interface AttackRun {
  /** The fraction of the expected deliveries that honest nodes actually received. */
  readonly deliveredShare: number
  readonly p99Ms: number
  readonly maxMs: number
  /** The fraction of the honest nodes' mesh peers that are Sybils when the run ends. */
  readonly sybilShare: number
}

/** The setup of libp2p/gossipsub-hardening, scaled down. A run ends after three minutes. */
export const ATTACK_SETUP = {
  /** The fraction of honest nodes that publish. */
  publishers: 0.1,
  dials: 10,
  perSecond: 5,
  messageBytes: 2048,
  latencyMs: 25,
  warmMs: 10_000,
  endMs: 180_000,
  lingerMs: 10_000,
} as const

/** The mesh degrees used in the GossipSub v1.1 evaluation report. */
const DEGREES = { d: 8, dLow: 6, dHigh: 12, dScore: 6, dOut: 2, dLazy: 12 }

/** GossipSub settings for a Sybil node. With them, the node adds every peer to its mesh. */
const GREEDY = { d: 1000, dLow: 1000, dHigh: 1000, dScore: 0, dOut: 0, dontWantBytes: 0x40000000 }

/** The score parameters used in the GossipSub v1.1 evaluation report. */
const SCORES = peerScoreOptions({
  topicScoreCap: 0,
  gossipThreshold: -4000,
  publishThreshold: -5000,
  graylistThreshold: -10_000,
  retainMs: 30_000,
  opportunisticThreshold: 5,
})
const TOPIC_SCORE = topicScoreOptions({
  topicWeight: 0.25,
  timeInMeshWeight: 0.0027,
  timeInMeshQuantumMs: 1000,
  timeInMeshCap: 3600,
  firstDeliveriesWeight: 0.664,
  firstDeliveriesDecay: 0.9916,
  firstDeliveriesCap: 1500,
  meshDeliveriesWeight: -0.25,
  meshDeliveriesDecay: 0.997,
  meshDeliveriesCap: 400,
  meshDeliveriesThreshold: 10,
  meshDeliveriesActivationMs: 60_000,
  meshDeliveriesWindowMs: 5,
  meshFailureWeight: -0.25,
  meshFailureDecay: 0.997,
  invalidWeight: -99,
  invalidDecay: 0.9994,
})

/**
 * Runs an attack on a network of honest nodes.
 *
 * @param isDefended - Whether the honest nodes run v1.1 rather than v1.0.
 */
export function runAttack(
  seed: number,
  attack: Attack,
  hasScoring: boolean,
  endMs: number = ATTACK_SETUP.endMs,
): AttackRun {
  const scenario = new AttackScenario(seed, attack, hasScoring)
  scenario.run(endMs)
  return scenario.result()
}

class AttackScenario {
  readonly #net: TopicNet
  readonly #attack: Attack
  readonly #rng: Rng
  readonly #hasScoring: boolean
  readonly #victimsBySybil: readonly (readonly number[])[]
  #expected = 0

  constructor(seed: number, attack: Attack, hasScoring: boolean) {
    this.#attack = attack
    this.#hasScoring = hasScoring
    this.#rng = new Rng(deriveSeed(seed, 0x21))
    const { honest } = attack
    const { dials, latencyMs } = ATTACK_SETUP
    const links = randomLinks(seed, honest, dials)
    const outbound = links.map(
      (peers, node) => new Set([...peers].filter((peer) => (peer + node) % 2 === Number(peer > node))),
    )
    this.#victimsBySybil = this.#chooseVictims()
    const isEarly = attack.arriveMs === 0
    const all = [...links, ...this.#victimsBySybil.map((victims) => new Set(isEarly ? victims : []))]
    if (isEarly)
      for (const [i, victims] of this.#victimsBySybil.entries())
        for (const node of victims) links[node]?.add(honest + i)
    this.#net = new TopicNet({
      seed,
      links: all,
      counted: honest,
      network: { latency: linkLatency(seed, latencyMs, latencyMs, 0.1) },
      configOf: (node) => honestConfig(hasScoring, outbound[node] as ReadonlySet<number>),
      customLayer: (node, env) =>
        node < honest ? undefined : this.#sybil(node, env, all[node] as ReadonlySet<number>),
    })
    if (!isEarly) this.#net.sim.at(attack.arriveMs, () => this.#arrive())
  }

  /** Publishes from each publisher in turn until `endMs`, then waits for late deliveries. */
  run(endMs: number): void {
    const { warmMs, perSecond, publishers, messageBytes, lingerMs } = ATTACK_SETUP
    const { honest } = this.#attack
    const { sim } = this.#net
    sim.run(warmMs)
    for (let i = 0; sim.now < endMs; i++) {
      const from = i % (publishers * honest)
      const isCounted = from === 0 || !this.#isTargeted
      this.#net.publish(from, new Uint8Array(messageBytes), isCounted)
      if (isCounted) this.#expected += honest - 1
      sim.run(1000 / perSecond)
    }
    sim.run(lingerMs)
  }

  result(): AttackRun {
    const { delays, layers } = this.#net
    const { honest } = this.#attack
    const meshes = layers.slice(0, honest).flatMap((layer) => layer?.meshOf(TOPIC) ?? [])
    return {
      deliveredShare: delays.length / this.#expected,
      p99Ms: quantile(delays, 0.99),
      maxMs: quantile(delays, 1),
      sybilShare: meshes.filter((peer) => peer >= honest).length / meshes.length,
    }
  }

  /** Whether the attack targets a single publisher's messages. */
  get #isTargeted(): boolean {
    return this.#attack.reach === 'target' || this.#attack.drops === 'target'
  }

  /** Returns the honest nodes that each Sybil connects to. */
  #chooseVictims(): number[][] {
    const { honest, sybils, reach } = this.#attack
    const all = Array.from({ length: honest }, (_, node) => node)
    return Array.from({ length: Math.round(sybils * honest) }, () => {
      return reach === 'target' ? [0] : sampleItems(all, Math.round(reach * honest), () => this.#rng.next())
    })
  }

  /** Creates a Sybil node. It grafts every peer and never forwards messages, but otherwise follows the protocol. */
  #sybil(node: number, env: Env<Rpc>, peers: ReadonlySet<number>): GossipSub {
    const own = new DroppingEnv(env, this.#attack, () => this.#rng.next()) as Env<Rpc>
    const neighbors = Array.from(peers, (peer) => peer as PeerId)
    const layer = new GossipSub(
      own,
      { neighbors, sample: () => [] },
      {
        policy: unsignedPolicy(Uint8Array.of(node >> 8, node & 255)),
        modes: { floodPublish: false },
        options: { ...GREEDY, ...(this.#hasScoring ? {} : { pruneBackoffMs: 0 }) },
      },
    )
    layer.subscribe(TOPIC)
    return layer
  }

  /** Connects the Sybils to a network that has already formed. */
  #arrive(): void {
    const { sim } = this.#net
    for (const [i, victims] of this.#victimsBySybil.entries()) {
      const sybil = this.#attack.honest + i
      for (const node of victims) {
        sim.nodes[node]?.layer.onEvent({ type: 'neighbor', peer: sybil, isUp: true } as never)
        sim.nodes[sybil]?.layer.onEvent({ type: 'neighbor', peer: node, isUp: true } as never)
      }
    }
  }
}

function honestConfig(hasScoring: boolean, outbound: ReadonlySet<number>): GossipSubConfig {
  const options = { ...DEGREES, dontWantBytes: 0x40000000 }
  if (!hasScoring) {
    return {
      modes: { floodPublish: false },
      options: { ...options, dOut: 0, dLazy: 6, gossipFactor: 0, pruneBackoffMs: 0 },
      sources: { isOutbound: () => true }, // v1.0 accepts every graft, which v1.1 does only for outbound peers
    }
  }
  return {
    options,
    scores: SCORES,
    sources: { topicScoreOf: () => TOPIC_SCORE, isOutbound: (peer) => outbound.has(peer) },
  }
}

/** Drops a Sybil's outgoing messages and IHAVE announcements once the attack has started. */
class DroppingEnv extends WrappedEnv {
  readonly #attack: Attack
  readonly #random: () => number

  constructor(outer: Env, attack: Attack, random: () => number) {
    super(outer)
    this.#attack = attack
    this.#random = random
  }

  override send(to: PeerId, message: Message, channel: Channel): void {
    const rpc = message as Rpc
    if (this.now() < this.#attack.dropMs) return super.send(to, rpc, channel)
    const publish = rpc.publish?.filter(({ from }) => !this.#drops(from))
    const isEmpty = publish !== undefined && publish.length === 0
    if (isEmpty && rpc.control === undefined) return
    const { ihave: _, ...control } = rpc.control ?? {}
    const filtered = { tag: PUBSUB_TAGS.rpc, ...(publish && { publish }), control }
    super.send(to, { ...filtered, ...(rpc.subscriptions && { subscriptions: rpc.subscriptions }) }, channel)
  }

  #drops(from: Uint8Array | undefined): boolean {
    const { drops } = this.#attack
    if (drops === 'half') return this.#random() % 2 === 0
    return drops === 'all' || (from?.[0] === 0 && from[1] === 0)
  }
}
