import type { PeerId, TimerId } from '../../../core/env.ts'
import { type InvalidationEnv, type InvalidationNode, TIMERS } from './context.ts'
import { type Ack, type Batch, INVALIDATION_TAGS, type Push } from './messages.ts'

const FANOUT = 24
/**
 * The components of the ack timeout, in milliseconds. Each level of the relay tree adds `level`. A destination in
 * another region adds `remote`. A batch that is too large for a datagram adds `connection`. The total is capped at
 * `max`.
 */
const WAIT_MS = { level: 100, remote: 500, connection: 1000, max: 2000 }
/** The number of delivery attempts that a relay makes. The publisher itself retries without a limit. */
const RELAY_ATTEMPTS = 2
/**
 * The maximum number of deliveries in progress. The limit applies separately to this node's own batches and to the
 * batches that it relays.
 */
const MAX_DELIVERIES = 1024

/** One batch on its way to a set of members. */
interface Delivery {
  readonly id: number
  readonly batch: Batch
  readonly missing: Set<PeerId>
  /** Whether the members are in another region. If so, one of them forwards the batch to the rest. */
  readonly isRemote: boolean
  /** The time of the batch's first invalidation. It is meaningful only for this node's own batches. */
  readonly since: number
  /**
   * Set if this node is relaying the batch. `peer` sent the batch to this node, and expects an ack for `id`. `reached`
   * lists the members that have received the batch so far.
   */
  readonly parent?: { readonly peer: PeerId; readonly id: number; reached: PeerId[] }
  attempts: number
  timer: TimerId
}

/**
 * Multicasts batches down a tree that has one branch per region. Acks travel back up the tree, and lost batches are
 * retransmitted.
 */
export class Multicast {
  readonly #env: InvalidationEnv
  readonly #peers: InvalidationNode['peers']
  readonly #isDirect: boolean
  readonly #own = new Map<number, Delivery>()
  readonly #relayed = new Map<number, Delivery>()
  /** The most recent delivery id. Ids start at a random value, so that they are not reused after a restart. */
  #lastId: number
  /** How many copies of batches were sent, and how many of those copies went to another region. */
  readonly counters = { sent: 0, sentToOtherRegions: 0 }

  constructor(env: InvalidationEnv, { peers, isStrict = false }: InvalidationNode) {
    this.#isDirect = isStrict
    this.#env = env
    this.#peers = peers
    this.#lastId = env.random() >>> 2
  }

  /** This node's batches that are still waiting for an acknowledgment from some member. */
  get pending(): Iterable<Pick<Delivery, 'batch' | 'since'>> {
    return this.#own.values()
  }

  /**
   * Starts delivering one of this node's batches. If too many deliveries are in progress, sends the batch only once,
   * without retries, and returns false.
   */
  publish(batch: Batch, since: number, members: Iterable<PeerId>): boolean {
    const regions = new Map<string, Set<PeerId>>()
    for (const peer of members) {
      const region = this.#regionOf(peer)
      regions.set(region, (regions.get(region) ?? new Set<PeerId>()).add(peer))
    }
    let hasRoom = true
    for (const [region, missing] of regions) {
      const isRemote = region !== this.#regionOf(this.#env.self)
      if (!this.#start(this.#own, { batch, missing, isRemote, since })) hasRoom = false
    }
    return hasRoom
  }

  onPush(from: PeerId, { id, batch, forward }: Push): void {
    const missing = new Set(forward.filter((peer) => this.#peers.includes(peer)))
    const parent = { peer: from, id, reached: [] }
    if (missing.size === 0) this.#acknowledge(parent)
    else if (!this.#start(this.#relayed, { batch, missing, isRemote: false, since: 0, parent })) {
      this.#acknowledge(parent)
      this.#env.emit({ type: 'overloaded' })
    }
  }

  onAck(from: PeerId, { id, reached }: Ack): void {
    const delivery = this.#own.get(id) ?? this.#relayed.get(id)
    if (delivery === undefined) return
    for (const peer of [from, ...reached]) if (delivery.missing.delete(peer)) delivery.parent?.reached.push(peer)
    if (delivery.missing.size === 0) this.#finish(delivery)
  }

  onTimer(id: number): void {
    const delivery = this.#own.get(id) ?? this.#relayed.get(id)
    if (delivery === undefined) return
    if (delivery.parent !== undefined) {
      if (delivery.attempts === RELAY_ATTEMPTS) return this.#finish(delivery)
      this.#acknowledge(delivery.parent)
    }
    this.#attempt(delivery)
  }

  /** Stops waiting for a member. */
  forget(peer: PeerId): void {
    for (const delivery of [...this.#own.values(), ...this.#relayed.values()])
      if (delivery.missing.delete(peer) && delivery.missing.size === 0) this.#finish(delivery)
  }

  #start(table: Map<number, Delivery>, fields: Omit<Delivery, 'id' | 'attempts' | 'timer'>): boolean {
    const delivery = { ...fields, id: ++this.#lastId, attempts: 0, timer: 0 }
    this.#attempt(delivery)
    const hasRoom = table.size < MAX_DELIVERIES
    if (hasRoom) table.set(delivery.id, delivery)
    return hasRoom
  }

  /** Makes one attempt to deliver a batch, using different relays each time. */
  #attempt(delivery: Delivery): void {
    const { id, batch, missing, isRemote } = delivery
    const attempt = delivery.attempts++
    const members = [...missing]
    members.push(...members.splice(0, attempt % members.length))
    const needsDetour = attempt >= 2 && attempt % 2 === 0
    const helper = this.#peers.sample(needsDetour && !this.#isDirect ? 4 : 0).find((peer) => !missing.has(peer))
    const hasHelper = helper !== undefined
    if (hasHelper) members.unshift(helper)
    const groups = this.#isDirect ? members.length : isRemote || hasHelper ? 1 : Math.min(FANOUT, members.length)
    const boundary = (group: number): number => Math.floor((group * members.length) / groups)
    let isLarge = false
    for (let group = 0; group < groups; group++) {
      const [to, ...forward] = members.slice(boundary(group), boundary(group + 1)) as [PeerId, ...PeerId[]]
      const push: Push = { tag: INVALIDATION_TAGS.push, id, batch, forward }
      if (group === groups - 1) isLarge = this.#env.sizeOf(push) > this.#env.packetBudget
      this.counters.sent++
      if (this.#regionOf(to) !== this.#regionOf(this.#env.self)) this.counters.sentToOtherRegions++
      this.#env.send(to, push, needsDetour && this.#isDirect ? 'connection' : 'datagram') // which finds its own relay
    }
    const levels = delivery.parent !== undefined && members.length <= FANOUT ? 1 : 2
    const waitMs = levels * WAIT_MS.level + (isRemote ? WAIT_MS.remote : 0) + (isLarge ? WAIT_MS.connection : 0)
    delivery.timer = this.#env.setTimer(Math.min(WAIT_MS.max, waitMs * Math.max(1, attempt - 2)), TIMERS.retry, id)
  }

  #finish({ id, timer, parent }: Delivery): void {
    this.#env.clearTimer(timer)
    this.#own.delete(id)
    this.#relayed.delete(id)
    if (parent !== undefined) this.#acknowledge(parent)
  }

  #acknowledge({ peer, id, reached }: NonNullable<Delivery['parent']>): void {
    if (this.#peers.includes(peer))
      this.#env.send(peer, { tag: INVALIDATION_TAGS.ack, id, reached: [...reached] }, 'datagram')
  }

  #regionOf(peer: PeerId): string {
    return this.#peers.locationOf(peer).region
  }
}
