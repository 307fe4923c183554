import { deriveSeed, randomFloat, randomInt, Rng } from 'hearsay-common'
import {
  GossipSub,
  type GossipSubConfig,
  PUBSUB_PROTOCOL,
  type Rpc,
  sizeOfRpc,
  unsignedPolicy,
} from 'hearsay-extras/unstable'
import { type Env, type Layer, type Message, type PeerId, type TopicMessageEvent, WrappedEnv } from 'hearsay/core'
import type { Channel } from 'hearsay/unstable'
import type { NetworkOptions, Simulation } from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'

/** The topic that all GossipSub experiments use. */
export const TOPIC = 't'

/** Options for {@link TopicNet}. */
export interface TopicNetOptions {
  readonly seed: number
  /** The peers of each node. Connections are symmetric, regardless of which side dialed. */
  readonly links: readonly ReadonlySet<number>[]
  readonly network: NetworkOptions
  readonly configOf: (node: number) => GossipSubConfig
  /** Delays are recorded only for the first `counted` nodes. Default: all nodes. */
  readonly counted?: number
  /** Creates a custom layer for a node, or returns undefined to use a regular GossipSub layer. */
  readonly customLayer?: (node: number, env: Env<Rpc>) => Layer | undefined
}

/**
 * A network of GossipSub nodes that all subscribe to one topic. As in libp2p, connections are persistent and lossless.
 */
export class TopicNet {
  readonly sim: Simulation
  /** The GossipSub layer of each node, or undefined for a node with a custom layer. */
  readonly layers: readonly (GossipSub | undefined)[]
  /** The publish-to-delivery delay of each message at each node, in milliseconds. */
  readonly delays: number[] = []
  readonly #publishedAt = new Map<string, number>()

  constructor({ seed, links, network, configOf, customLayer, counted = links.length }: TopicNetOptions) {
    const options = { seed, nodes: links.length, network, sizeOf: sizeOfRpc, packetBudget: Number.MAX_SAFE_INTEGER }
    const cluster = new LayerCluster({ ...options, trace: 'off' }, (stack, { self: node }) => {
      let layer: GossipSub | undefined
      stack.mount(PUBSUB_PROTOCOL, (env) => {
        const own = new PersistentConnections(env) as Env<Rpc>
        const custom = customLayer?.(node, own)
        if (custom !== undefined) return custom
        const peers = Array.from(links[node] ?? [], (peer) => peer as PeerId)
        const policy = unsignedPolicy(Uint8Array.of(node >> 8, node & 255))
        layer = new GossipSub(own, { neighbors: peers, sample: () => [] }, { policy, ...configOf(node) })
        layer.subscribe(TOPIC)
        return layer
      })
      return layer
    })
    this.sim = cluster.sim
    this.layers = cluster.layers
    this.sim.onEvent(({ index }, event) => {
      if (event.type === 'topic-message' && index < counted) this.#onDelivered(event as TopicMessageEvent)
    })
    cluster.start()
  }

  /** Publishes a message, and records its delays if `isCounted` is true. */
  publish(from: number, data: Uint8Array, isCounted = true): void {
    const { id } = (this.layers[from] as GossipSub).publish(TOPIC, data)
    if (isCounted) this.#publishedAt.set(id, this.sim.now)
  }

  /** Returns a counter summed over all nodes. */
  count(name: keyof GossipSub['counters']): number {
    return this.layers.reduce((sum, layer) => sum + (layer?.counters[name] ?? 0), 0)
  }

  #onDelivered({ id }: TopicMessageEvent): void {
    const at = this.#publishedAt.get(id)
    if (at !== undefined) this.delays.push(this.sim.now - at)
  }
}

/** Models a persistent connection by sending every message as a lossless datagram, without stream setup. */
export class PersistentConnections extends WrappedEnv {
  override send(to: PeerId, message: Message, _channel: Channel): void {
    super.send(to, message, 'datagram')
  }
}

/** Creates a random topology in which each node dials `dials` others. Connections are symmetric. */
export function randomLinks(seed: number, nodes: number, dials: number): Set<number>[] {
  const rng = new Rng(deriveSeed(seed, 0x11))
  const links = Array.from({ length: nodes }, () => new Set<number>())
  for (let node = 0; node < nodes; node++) {
    const dialed = new Set<number>()
    while (dialed.size < Math.min(dials, nodes - 1)) {
      const peer = randomInt(() => rng.next(), nodes)
      if (peer !== node) dialed.add(peer)
    }
    for (const peer of dialed) {
      links[node]?.add(peer)
      links[peer]?.add(node)
    }
  }
  return links
}

/**
 * Returns a latency function. Each link has a base latency, drawn from a uniform distribution. Each message also gets
 * jitter that is proportional to the base latency.
 */
export function linkLatency(
  seed: number,
  minMs: number,
  maxMs: number,
  jitter: number,
): (from: PeerId, to: PeerId) => number {
  const rng = new Rng(deriveSeed(seed, 0x12))
  const baseLatencies = new Map<number, number>()
  return (from, to) => {
    const key = Math.min(from, to) * 65_536 + Math.max(from, to)
    let base = baseLatencies.get(key)
    if (base === undefined) {
      const own = new Rng(deriveSeed(seed, 0x13, key))
      base = minMs + (maxMs - minMs) * randomFloat(() => own.next())
      baseLatencies.set(key, base)
    }
    return base * (1 + jitter * randomFloat(() => rng.next()))
  }
}
