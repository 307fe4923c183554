import { randomFloat, randomInt } from 'hearsay-common'
import {
  Rumor,
  RUMOR_PROTOCOL,
  RUMOR_TAGS,
  type RumorFeedback,
  type RumorMessage,
  type RumorOptions,
} from 'hearsay-extras/unstable'
import { type DeliveredEvent, type Env, type PeerId, type PeerSampler, WrappedEnv } from 'hearsay/core'
import type { Channel } from 'hearsay/unstable'
import type { Latency, Simulation } from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { UniformSampler } from '../../protocols/uniform-sampler.ts'
import { rumorSize } from './rumor-size.ts'
import { type ReceiveListener, WatchedRumor } from './watched-rumor.ts'

/** Creates the sampler that picks the peers for a node to call. */
export type SamplerFactory = (env: Env, nodes: number) => Pick<PeerSampler, 'sample'>

/** The configuration of a cluster of rumor layers with synchronized cycles. */
export interface RumorPlan {
  readonly nodes: number
  readonly options: Partial<RumorOptions>
  /** The fraction of calls that are lost, along with their responses. Default: 0. */
  readonly lostCalls?: number
  /** Default: a uniform choice among all other nodes. */
  readonly sampler?: SamplerFactory
  /** Called for every received message. */
  readonly watch?: ReceiveListener
  /** The latency of each message, at most 20 ms. Default: uniform from 5 to 20 ms, so that arrival order is random. */
  readonly latency?: Latency
}

/** The spread of one rumor. */
export interface RumorRun {
  /** The number of nodes that never received the rumor. */
  readonly missed: number
  /** How many times the rumor or its id was sent in a call or response, including redundant and lost transmissions. */
  readonly transmissions: number
  /** The number of payloads sent. */
  readonly bodies: number
  /** The number of times the rumor's id appeared in feedback. */
  readonly feedbackCount: number
  /** The mean number of cycles until a node received the rumor. Nodes that never received it are excluded. */
  readonly tAve: number
  /** The number of cycles until the last node received the rumor. */
  readonly tLast: number
  /** The hop count of the longest path. */
  readonly lastHop: number
  /** The number of cycles that passed before all nodes stopped spreading the rumor. */
  readonly silentAfter: number
}

/** The length of a cycle, in virtual milliseconds. */
const CYCLE_MS = 100
const MAX_LATENCY_MS = 20
/**
 * The default latency. It is short enough for a whole exchange (call, response, feedback, payload) to finish within one
 * cycle.
 */
const LATENCY = { kind: 'uniform', minMs: 5, maxMs: MAX_LATENCY_MS } as const
/** A new rumor starts after this fraction of a cycle. By then, all of that cycle's messages have arrived. */
const START_PHASE = 0.9
const MAX_CYCLES = 5000
/** Stands in for a new rumor's id until `broadcast()` returns the real id. */
const PENDING_ID = -2

/** Simulates one rumor at a time, using the production rumor layer. Cycles are synchronous, as the papers assume. */
export class RumorCluster {
  readonly sim: Simulation
  readonly layers: Rumor[] = []
  readonly #plan: RumorPlan
  #id = -1
  #startCycle = 0
  #transmissions = 0
  #bodies = 0
  #feedbackCount = 0
  /** The last time a message mentioned the rumor. */
  #lastMentionAt = 0
  readonly #receipts: { readonly cycle: number; readonly hops: number }[] = []

  constructor(seed: number, plan: RumorPlan) {
    this.#plan = plan
    const { nodes, latency = LATENCY, sampler = uniformSampler, watch } = plan
    const cluster = new LayerCluster({ seed, nodes, network: { latency }, sizeOf: rumorSize }, (stack) =>
      stack.mount(RUMOR_PROTOCOL, (env) => {
        const layer = this.#layer(new TappedEnv(env, this.#tap), sampler(env, nodes))
        return watch === undefined ? layer : new WatchedRumor(layer, env.self, watch)
      }),
    )
    this.sim = cluster.sim
    this.sim.onEvent((_node, event) => {
      const { type, id, hops } = event as DeliveredEvent
      if (type === 'delivered' && id === this.#id) this.#receipts.push({ cycle: this.#cycle - this.#startCycle, hops })
    })
    cluster.start()
    this.sim.run(START_PHASE * CYCLE_MS)
  }

  /** The number of nodes that are currently spreading a rumor. */
  get activeNodes(): number {
    return this.layers.reduce((sum, { active }) => sum + Math.min(1, active), 0)
  }

  /** Advances the simulation by `cycles` cycles. */
  runCycles(cycles: number): void {
    this.sim.run(cycles * CYCLE_MS)
  }

  /**
   * Spreads a rumor from the node `from`, or from a random node.
   *
   * @param until - With 'silence', the run ends when no node is spreading the rumor. With 'all-know', it also ends as
   *   soon as every node has the rumor.
   */
  spread(until: 'silence' | 'all-know' = 'silence', from?: number): RumorRun {
    const { nodes } = this.#plan
    this.#receipts.length = 0
    this.#transmissions = 0
    this.#bodies = 0
    this.#feedbackCount = 0
    this.#startCycle = this.#cycle
    const origin = from ?? randomInt(() => this.sim.workload.next(), nodes)
    this.#id = PENDING_ID // an immediate transmission happens before the id is returned
    this.#id = (this.layers[origin] as Rumor).broadcast(Uint8Array.of(1))
    let cycles = 0
    const isOver = (): boolean => this.#isSilent || (until === 'all-know' && this.#receipts.length === nodes - 1)
    do this.sim.run(CYCLE_MS)
    while (++cycles < MAX_CYCLES && !isOver())
    return this.#result(cycles)
  }

  get #cycle(): number {
    return Math.floor(this.sim.now / CYCLE_MS)
  }

  /**
   * Whether the rumor has died out: no node is spreading it, and no message mentions it. Empty pull requests may still
   * be in flight.
   */
  get #isSilent(): boolean {
    return this.activeNodes === 0 && this.sim.now - this.#lastMentionAt > MAX_LATENCY_MS
  }

  #layer(env: Env, sampler: Pick<PeerSampler, 'sample'>): Rumor {
    const { options } = this.#plan
    const ages = { cutOff: MAX_CYCLES, seenTtlMs: 2 * MAX_CYCLES * CYCLE_MS, ...options }
    const layer = new Rumor(env, sampler, { evaluateAt: 'cycle-start', phase: 'in-step', ...ages, cycleMs: CYCLE_MS })
    this.layers.push(layer)
    return layer
  }

  readonly #tap = (message: RumorMessage): boolean => {
    if (message.tag === RUMOR_TAGS.feedback) this.#countFeedback(message)
    else this.#count(message)
    const { lostCalls = 0 } = this.#plan
    const isCall = message.tag === RUMOR_TAGS.call
    return !isCall || lostCalls === 0 || randomFloat(() => this.sim.workload.next()) >= lostCalls
  }

  #count({ tag, rumors }: Exclude<RumorMessage, RumorFeedback>): void {
    for (const { id, payload } of rumors) {
      if (id !== this.#id && this.#id !== PENDING_ID) continue
      this.#lastMentionAt = this.sim.now
      if (tag !== RUMOR_TAGS.bodies) this.#transmissions++
      if (payload !== undefined) this.#bodies++
    }
  }

  #countFeedback({ needed, redundant, requested }: RumorFeedback): void {
    for (const id of [...needed, ...redundant, ...requested]) {
      if (id !== this.#id) continue
      this.#lastMentionAt = this.sim.now
      this.#feedbackCount++
    }
  }

  #result(silentAfter: number): RumorRun {
    const receipts = this.#receipts
    const informed = receipts.length // excludes the origin
    return {
      missed: this.#plan.nodes - 1 - informed,
      transmissions: this.#transmissions,
      bodies: this.#bodies,
      feedbackCount: this.#feedbackCount,
      tAve: informed === 0 ? 0 : receipts.reduce((sum, { cycle }) => sum + cycle, 0) / informed,
      tLast: receipts.reduce((max, { cycle }) => Math.max(max, cycle), 0),
      lastHop: receipts.reduce((max, { hops }) => Math.max(max, hops), 0),
      silentAfter,
    }
  }
}

/** Returns the production sampler, backed by a fixed member list in which every node is live. */
export function uniformSampler(env: Env, nodes: number): PeerSampler {
  return new UniformSampler({
    node: '',
    liveCount: nodes,
    members: () => [],
    randomLive: () => {
      const sampled = randomInt(() => env.random(), nodes - 1)
      return (sampled < env.self ? sampled : sampled + 1) as PeerId
    },
  })
}

/** Inspects an outgoing rumor message and returns whether to send it. */
export type Tap = (message: RumorMessage) => boolean

/** An environment that passes each outgoing message through a {@link Tap}. */
class TappedEnv extends WrappedEnv {
  readonly #tap: Tap

  constructor(outer: Env, tap: Tap) {
    super(outer)
    this.#tap = tap
  }

  override send(to: PeerId, message: RumorMessage, channel: Channel): void {
    if (this.#tap(message)) super.send(to, message, channel)
  }
}
