import { deriveSeed, randomInt, Rng } from 'hearsay-common'
import { BATCH_PROTOCOL, STEM_PROTOCOL } from 'hearsay-extras/unstable'
import type { Message, Protocol } from 'hearsay/core'
import { AnnounceRelay } from '../../../packages/extras/src/relay/protocol/announce/announce-relay.ts'
import type { AnnounceOptions } from '../../../packages/extras/src/relay/protocol/announce/options.ts'
import { BatchRelay } from '../../../packages/extras/src/relay/protocol/batch/batch-relay.ts'
import type { BatchEvent } from '../../../packages/extras/src/relay/protocol/batch/messages.ts'
import { StemRelay } from '../../../packages/extras/src/relay/protocol/stem/stem-relay.ts'
import type { Env, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { LayerEvent } from '../../../packages/hearsay/src/core/event.ts'
import type { DeliveredEvent, Dissemination } from '../../../packages/hearsay/src/core/ports.ts'
import type { Stack } from '../../../packages/hearsay/src/core/stack.ts'
import { HyParView } from '../../../packages/hearsay/src/replication/overlay/protocol/hyparview/hyparview.ts'
import { HYPARVIEW_PROTOCOL } from '../../../packages/hearsay/src/replication/overlay/protocol/hyparview/protocol.ts'
import { applySchedule } from '../../../packages/hearsay/src/sim/index.ts'
import { type Links, reachedByFlood } from '../../../packages/lab/src/experiments/overlay/graph.ts'
import { LayerCluster } from '../../../packages/lab/src/layers/layer-cluster.ts'
import { type MembershipLayers, mountMembership } from '../../../packages/lab/src/layers/membership.ts'
import { relayBytes } from '../../../packages/lab/src/layers/relay-bytes.ts'
import { planOf, SETTLE_MS } from '../../support/fault-plan.ts'
import { heal } from '../../support/heal.ts'
import type { RunOutcome } from '../../support/seed.ts'
import { sha256 } from '../../support/sha256.ts'
import { BATCH_RESPONSES, FaultyRelayEnv, ITEM_RESPONSES, type RelayBehavior } from './faulty-relay-env.ts'

/** Totals over all nodes of a run. */
interface RelayCounts {
  /** Messages and batches that at least one honest live node delivered. */
  carried: number
  /** Of those, the ones not delivered exactly once at every live node. */
  incomplete: number
  /** Requests that timed out. */
  timeouts: number
  /** Bodies and batches that were invalid or unsolicited. */
  rejected: number
  /** Short ids that matched two items. */
  collisions: number
  /** Batches that were reconstructed incorrectly. */
  fallbacks: number
}

/** The outcome of one seed. */
export interface RelayOutcome extends RunOutcome, RelayCounts {
  /** Whether faulty nodes partitioned the honest ones, in which case delivery is not checked. */
  readonly isPartitioned: boolean
}

/** Long enough for a catch-up with every neighbor and for the longest embargo. */
const RECOVERY_MS = 180_000
const BROADCAST_EVERY_MS = 4000
const LAST_BROADCASTS = 6

/**
 * Runs a random cluster that relays messages and batches through random faults. Afterwards, every message that an
 * honest node has must reach all nodes.
 */
export function runRelaySeed(seed: number): RelayOutcome {
  const { nodes, durationMs, schedule } = planOf(seed)
  const cluster = new RelayCluster(seed, nodes)
  applySchedule(cluster.sim, schedule, { restart: cluster.createLayer })
  for (let at = SETTLE_MS; at < SETTLE_MS + durationMs; at += BROADCAST_EVERY_MS) {
    cluster.sim.at(at, () => cluster.broadcast())
  }
  cluster.sim.run(SETTLE_MS + durationMs)
  heal(cluster)
  for (let i = 0; i < LAST_BROADCASTS; i++) {
    cluster.broadcast()
    cluster.sim.run(RECOVERY_MS / LAST_BROADCASTS)
  }
  cluster.sim.run(RECOVERY_MS)
  const isPartitioned = cluster.isPartitioned()
  const [first] = isPartitioned ? [] : cluster.incomplete()
  return {
    nodes,
    faults: schedule.length,
    ...cluster.counts(),
    isPartitioned,
    traceHash: cluster.sim.traceHash,
    failure: first,
  }
}

interface Relays {
  readonly overlay: HyParView
  readonly announce: AnnounceRelay
  readonly batches: BatchRelay
  /** The layer that messages are broadcast on: `announce`, or the stem relay around it. */
  readonly top: Dissemination
}

/** Full nodes with an overlay and relays. */
class RelayCluster extends LayerCluster<MembershipLayers> {
  readonly #seed: number
  readonly #behaviors: readonly RelayBehavior[]
  readonly #relays: Relays[] = []
  /** Delivery counts since each node's last start, by node and message id. */
  readonly #deliveries: Map<number, number>[] = []
  #payloads: Uint8Array[] = []

  constructor(seed: number, nodes: number) {
    const network = { latency: { kind: 'uniform', minMs: 0.2, maxMs: 5 }, jitterMs: 2 } as const
    const sizeOf = (message: Message, protocol: Protocol): number =>
      protocol.id === HYPARVIEW_PROTOCOL.id ? 60 : relayBytes(message, protocol)
    super({ seed, nodes, network, sizes: 'real', sizeOf }, (stack, env) => this.#mount(stack, env))
    this.#seed = seed
    this.#behaviors = assignBehaviors(seed, nodes)
    this.sim.onEvent(({ index }, event) => this.#onEvent(index, event))
    this.start()
  }

  /**
   * Creates a node. Half of the seeds use short ids that collide, a third use stems, and a third push full batches. In
   * a quarter all nodes use reconciliation, and in another quarter half of them do.
   */
  #mount(stack: Stack, env: Env): MembershipLayers {
    const membership = mountMembership(stack)
    const { self } = env
    const hash = sha256
    this.#deliveries[self] = new Map()
    const overlay = stack.mount(HYPARVIEW_PROTOCOL, (own) => new HyParView(own, {}, membership.swim))
    let announce: AnnounceRelay | undefined
    const spread = (own: Env): AnnounceRelay =>
      (announce = new AnnounceRelay(this.#wrapEnv(own), overlay, { hash }, this.#announceOptions(self)))
    const top = stack.mount(STEM_PROTOCOL, (own) =>
      this.#seed % 3 === 0 ? new StemRelay(this.#wrapEnv(own), overlay, hash, spread, STEM) : spread(own),
    )
    const batches = stack.mount(BATCH_PROTOCOL, (own) => {
      const push = this.#seed % 3 === 1 ? 'root' : 'compact'
      const options = { ...BATCH, shortIdBytes: this.#seed % 2 === 0 ? 1 : 6 }
      return new BatchRelay(this.#wrapEnv(own, BATCH_RESPONSES), overlay, { hash, push }, options)
    })
    this.#relays[self] = { overlay, announce: announce as AnnounceRelay, batches, top }
    return membership
  }

  #announceOptions(node: number): Partial<AnnounceOptions> {
    const reconciles = this.#seed % 4 === 2 || (this.#seed % 4 === 3 && node % 2 === 0)
    return reconciles ? { ...ANNOUNCE, reconcileMs: 400 } : ANNOUNCE
  }

  /** Broadcasts messages from a random live node, and sometimes a batch of known items plus a new one. */
  broadcast(): void {
    const { live } = this
    const from = live[this.#below(live.length)]
    if (from === undefined) return
    const { top, batches } = this.#relays[from] as Relays
    for (let i = this.#below(4); i >= 0; i--) {
      const payload = Uint8Array.from({ length: 20 }, () => this.#below(256))
      this.#payloads.push(payload)
      top.broadcast(payload)
    }
    this.#payloads = this.#payloads.slice(-12)
    if (this.#below(2) === 0) return
    const newItem = Uint8Array.from({ length: 30 }, () => this.#below(256))
    const header = Uint8Array.from({ length: 8 }, () => this.#below(256))
    batches.broadcast(header, [newItem, ...this.#payloads.slice(0, this.#below(12))])
  }

  /** Returns whether faulty nodes partition the honest ones. */
  isPartitioned(): boolean {
    const honest = this.live.filter((node) => this.#isHonest(node))
    const links: Links = new Map(honest.map((node) => [node, (this.#relays[node] as Relays).overlay.neighbors]))
    const isReached = (node: number): boolean =>
      honest.some((other) => (this.#relays[other] as Relays).overlay.neighbors.includes(node as PeerId))
    return reachedByFlood(links) < honest.length || !this.live.every((node) => this.#isHonest(node) || isReached(node))
  }

  /**
   * Describes each message that was not delivered exactly once at every live node. A liar may lack its own forgeries.
   */
  incomplete(): string[] {
    return this.#carried().flatMap((id) => {
      const offender = this.live.find((node) => {
        const times = this.#deliveries[node]?.get(id) ?? 0
        return times !== 1 && !(times === 0 && this.#behaviors[node] === 'liar')
      })
      return offender === undefined
        ? []
        : [`node ${offender} delivered ${id} ${this.#deliveries[offender]?.get(id) ?? 0} times`]
    })
  }

  counts(): RelayCounts {
    const all = this.live.map((node) => this.#relays[node] as Relays)
    const sum = (of: (relays: Relays) => number): number => all.reduce((total, relays) => total + of(relays), 0)
    return {
      carried: this.#carried().length,
      incomplete: this.incomplete().length,
      timeouts: sum(({ announce }) => announce.timeouts),
      rejected: sum(({ announce, batches }) => announce.counters.rejected + batches.counters.rejected),
      collisions: sum(({ batches }) => batches.counters.collisions),
      fallbacks: sum(({ batches }) => batches.counters.fallbacks),
    }
  }

  /** Returns the ids that at least one honest node has delivered. */
  #carried(): number[] {
    const honest = this.live.filter((node) => this.#isHonest(node))
    return [...new Set(honest.flatMap((node) => [...(this.#deliveries[node]?.keys() ?? [])]))]
  }

  #isHonest(node: number): boolean {
    return this.#behaviors[node] === 'honest'
  }

  #wrapEnv(env: Env, responses = ITEM_RESPONSES): Env {
    const behavior = this.#behaviors[env.self] as RelayBehavior
    return behavior === 'honest' ? env : new FaultyRelayEnv(env, behavior, responses)
  }

  #below(bound: number): number {
    return randomInt(() => this.sim.workload.next(), bound)
  }

  #onEvent(node: number, event: LayerEvent): void {
    const { type, id } = event as DeliveredEvent | BatchEvent
    if (type !== 'delivered' && type !== 'batch') return
    const counts = this.#deliveries[node] as Map<number, number>
    counts.set(id, (counts.get(id) ?? 0) + 1)
  }
}

/** Makes an eighth of the nodes faulty, few enough that they rarely surround an honest node. */
function assignBehaviors(seed: number, nodes: number): RelayBehavior[] {
  const rng = new Rng(deriveSeed(seed, 0x11a2))
  const behaviors = new Array<RelayBehavior>(nodes).fill('honest')
  for (let i = Math.floor(nodes / 8); i > 0; i--) {
    behaviors[randomInt(() => rng.next(), nodes)] = i % 2 === 0 ? 'mute' : 'liar'
  }
  return behaviors
}

const HOUR_MS = 3_600_000
const ANNOUNCE = { trickleMs: 200, requestTimeoutMs: 500, catchUpMs: 5000, seenTtlMs: HOUR_MS } as const
const BATCH = { requestTimeoutMs: 500, catchUpMs: 5000, maxRetained: 100 } as const
const STEM = { epochMs: 20_000, embargoMinMs: 2000, embargoMeanMs: 4000 } as const
