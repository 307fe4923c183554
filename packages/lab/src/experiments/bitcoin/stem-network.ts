import { deriveSeed, Rng, shuffle } from 'hearsay-common'
import {
  ANNOUNCE_TAGS,
  AnnounceRelay,
  STEM_PROTOCOL,
  STEM_TAGS,
  type StemOptions,
  StemRelay,
} from 'hearsay-extras/unstable'
import {
  type DeliveredEvent,
  type Dissemination,
  type Env,
  type Layer,
  type LayerEvent,
  type Message,
  type PeerId,
  WrappedEnv,
} from 'hearsay/core'
import type { Channel } from 'hearsay/unstable'
import type { Simulation } from 'hearsay/unstable'
import { type Graph, staticSampler, randomGraph } from '../../layers/random-graph.ts'
import { LONG_TIMEOUT_MS, relayNetwork } from '../../layers/relay-network.ts'
import { memoizedSha256 } from '../../layers/sha256.ts'
import { seededRandom } from './seeded-random.ts'

/** Options for {@link StemNetwork}. */
export interface StemNetworkOptions {
  readonly seed: number
  readonly nodes: number
  /** The number of outbound connections per node. */
  readonly outbound: number
  /** Whether messages start with a stem phase instead of being flooded immediately. */
  readonly stems: boolean
  readonly stem?: Partial<StemOptions>
  /** Whether messages are flooded after their stem phase. If false, only the stem phase runs. Default: true. */
  readonly spreads?: boolean
  /** The fraction of nodes that are spies. A spy records which neighbor sent it each message. */
  readonly spyShare?: number
  /** The fraction of nodes that are black holes, which drop all stem messages. */
  readonly holeShare?: number
}

/**
 * A Dandelion++ network that includes spies and black holes. It tracks the spread of each message; messages are
 * numbered from 0.
 */
export class StemNetwork {
  readonly sim: Simulation
  readonly spies: ReadonlySet<number>
  readonly holes: ReadonlySet<number>
  /** The stem length of each message. */
  readonly stemHops: number[] = []
  /** The number of nodes that each message has reached. */
  readonly reached: number[] = []
  /** For each message, the first honest node that sent the message or its announcement to a spy. */
  readonly firstSeenFrom: (PeerId | undefined)[] = []
  readonly #options: StemNetworkOptions
  readonly #hash = memoizedSha256()
  readonly #relays: Dissemination[] = []
  /** Maps a relay's broadcast id to the message number. */
  readonly #fluffed = new Map<number, number>()

  constructor(options: StemNetworkOptions) {
    this.#options = options
    const { seed, nodes, outbound, spyShare = 0, holeShare = 0 } = options
    this.spies = sampleNodes(deriveSeed(seed, 2), nodes, spyShare)
    this.holes = sampleNodes(deriveSeed(seed, 3), nodes, holeShare)
    const graph = randomGraph(seededRandom(deriveSeed(seed, 1)), nodes, outbound)
    this.sim = relayNetwork({ seed, nodes, latency: { kind: 'log-normal', medianMs: 50, sigma: 0.5 } }, (stack) =>
      stack.mount(STEM_PROTOCOL, (env) => this.#createNode(env, graph)),
    ).start().sim
    this.sim.onEvent((_, event) => this.#onEvent(event))
  }

  /** Sends a message from `node` and returns its number. */
  send(node: number): number {
    const message = this.stemHops.push(0) - 1
    const payload = new Uint8Array(250)
    new DataView(payload.buffer).setUint32(0, message)
    this.reached.push(0)
    this.firstSeenFrom.push(undefined)
    const id = (this.#relays[node] as Dissemination).broadcast(payload)
    if (!this.#options.stems) this.#fluffed.set(id, message)
    return message
  }

  #createNode(env: Env, graph: Graph): Layer {
    const sampler = staticSampler(graph, env.self)
    const spread = (own: Env): AnnounceRelay => new AnnounceRelay(own, sampler, { hash: this.#hash }, NO_CATCH_UP)
    const watched = new StemWatch(env, (message) => this.#onStemHop(message))
    const relay = this.#options.stems
      ? new StemRelay(watched, sampler, this.#hash, (own) => this.#spreader(() => spread(own)), this.#options.stem)
      : spread(env)
    this.#relays[env.self] = relay
    if (this.spies.has(env.self)) return intercept(relay, (from, message) => this.#spy(from, message))
    if (this.holes.has(env.self))
      return intercept(
        relay,
        () => {},
        ({ tag }) => tag !== STEM_TAGS.stem,
      )
    return relay
  }

  /** Creates the fluff-phase layer, wrapped to record the broadcast id of each message. */
  #spreader(create: () => AnnounceRelay): Layer & Dissemination {
    if (this.#options.spreads === false) return NULL_RELAY
    const relay = create()
    const spread = relay.broadcast.bind(relay)
    relay.broadcast = (body) => {
      const id = spread(body)
      this.#fluffed.set(id, numberIn(body))
      return id
    }
    return relay
  }

  #onStemHop(message: number): void {
    this.stemHops[message] = (this.stemHops[message] as number) + 1
  }

  #onEvent(event: LayerEvent): void {
    const { type, payload } = event as DeliveredEvent
    if (type !== 'delivered') return
    const message = new DataView(payload.buffer, payload.byteOffset).getUint32(0)
    this.reached[message] = (this.reached[message] as number) + 1
  }

  #spy(from: PeerId, message: Message): void {
    if (this.spies.has(from)) return
    const { tag, ids = [], body } = message as { tag: number; ids?: readonly number[]; body?: Uint8Array }
    if (tag === STEM_TAGS.stem && body !== undefined) this.#record(numberIn(body), from)
    else if (tag === ANNOUNCE_TAGS.announce) for (const id of ids) this.#record(this.#fluffed.get(id), from)
  }

  #record(message: number | undefined, from: PeerId): void {
    if (message !== undefined) this.firstSeenFrom[message] ??= from
  }
}

/** Settings that effectively disable catch-up. Catch-up is not needed, because this network loses no messages. */
const NO_CATCH_UP = { catchUpMs: LONG_TIMEOUT_MS }

/** A layer that discards every broadcast. */
const NULL_RELAY: Layer & Dissemination = {
  start: () => {},
  broadcast: () => 0,
  onMessage: () => {},
  onTimer: () => {},
  onEvent: () => {},
}

/** Returns the message number that is encoded in a message body. */
function numberIn(body: Uint8Array): number {
  return new DataView(body.buffer, body.byteOffset).getUint32(8)
}

function sampleNodes(seed: number, nodes: number, share: number): Set<number> {
  const rng = new Rng(seed)
  const all = Array.from({ length: nodes }, (_, i) => i)
  shuffle(all, () => rng.next())
  return new Set(all.slice(0, Math.round(nodes * share)))
}

/** An `Env` that reports each hop of a message in the stem phase. */
class StemWatch extends WrappedEnv {
  readonly #onHop: (message: number) => void

  constructor(outer: Env, onHop: (message: number) => void) {
    super(outer)
    this.#onHop = onHop
  }

  override send(to: PeerId, message: Message, channel: Channel): void {
    if (message.tag === STEM_TAGS.stem) this.#onHop(numberIn((message as unknown as { body: Uint8Array }).body))
    super.send(to, message, channel)
  }
}

/** Wraps a layer to intercept its incoming messages. `observe` sees each message, and `filter` can drop it. */
function intercept(
  layer: Layer,
  observe: (from: PeerId, message: Message) => void,
  filter: (message: Message) => boolean = () => true,
): Layer {
  return {
    start: () => layer.start(),
    onTimer: (kind, key) => layer.onTimer(kind, key),
    onEvent: (event) => layer.onEvent(event),
    onMessage: (from, message) => {
      observe(from, message)
      if (filter(message)) layer.onMessage(from, message)
    },
  }
}
