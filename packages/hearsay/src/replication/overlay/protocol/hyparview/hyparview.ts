import { randomFloat } from 'hearsay-common'
import type { Env, PeerId, TimerId } from '../../../../core/env.ts'
import type { LayerEvent, RuntimeEvent } from '../../../../core/event.ts'
import type { Layer } from '../../../../core/layer.ts'
import type { MembershipEvent, NeighborEvent, PeerSampler } from '../../../../core/ports.ts'
import type { Contacts } from '../contacts.ts'
import { View } from '../view.ts'
import {
  type Disconnect,
  type ForwardJoin,
  HYPARVIEW_TAGS,
  type HyParViewMessage,
  type Join,
  type NeighborReply,
  type NeighborRequest,
  type Shuffle,
  type ShuffleReply,
} from './messages.ts'
import { type HyParViewOptions, hyParViewOptions } from './options.ts'

const TIMER = { shuffle: 0, reply: 1, rejoin: 2, adopt: 3 } as const

/** A node's active and passive views as plain data. A `HyParView` layer also satisfies this interface. */
export interface HyParViewViews {
  readonly neighbors: readonly PeerId[]
  readonly passivePeers: readonly PeerId[]
}

/**
 * The HyParView overlay (Leitão, Pereira, Rodrigues, "HyParView: A Membership Protocol for Reliable Gossip-Based
 * Broadcast", DSN 2007, sections 4.1–4.4).
 *
 * Each node has two views. The small, symmetric active view holds its neighbors. Connections to neighbors carry
 * broadcasts and detect failures. The larger passive view holds backup peers and is refreshed by random walks. See
 * README.md for deviations from the paper.
 *
 * @example
 * const overlay = new HyParView(env, {}, swim) // SWIM supplies the contacts
 */
export class HyParView implements Layer<HyParViewMessage>, PeerSampler {
  readonly #env: Env<HyParViewMessage>
  readonly #options: HyParViewOptions
  readonly #contacts: Contacts | undefined
  readonly #active: View
  readonly #passive: View
  readonly #random: () => number
  /** Passive peers that rejected a neighbor request since the last shuffle. */
  readonly #rejectedBy = new Set<PeerId>()
  /** Whether the neighbors have been probed since the last shuffle. */
  #hasProbed = false
  /** The peer with an outstanding neighbor request. */
  #pendingPeer: PeerId | undefined
  #replyTimer: TimerId = 0
  #shuffleTimer: TimerId = 0
  /** The current shuffle interval in milliseconds. It grows while the active view is stable. */
  #intervalMs: number
  /**
   * The peers that this node listed in its last shuffle message. When the passive view is full, these peers are evicted
   * first.
   */
  #offered: readonly PeerId[] = []
  /** Whether a rejoin was attempted recently. */
  #isRejoining = false
  #hasLeft = false
  /** New members that this node has not yet considered as possible neighbors. */
  #newMembers: Set<PeerId> | undefined

  /**
   * @param views - The initial views. If they are given, the node does not need to join. It uses the listed neighbors
   *   without checking them.
   * @throws {HearsayError} `ERR_BAD_OPTION`
   */
  constructor(
    env: Env<HyParViewMessage>,
    options: Partial<HyParViewOptions> = {},
    contacts?: Contacts,
    views?: HyParViewViews,
  ) {
    this.#env = env
    this.#options = hyParViewOptions(options)
    this.#intervalMs = this.#options.shuffleIntervalMs
    this.#contacts = contacts
    this.#active = new View(this.#options.activeSize)
    this.#passive = new View(this.#options.passiveSize)
    this.#random = () => env.random()
    for (const peer of views?.neighbors ?? []) if (peer !== env.self) this.#active.add(peer)
    for (const peer of views?.passivePeers ?? []) if (!this.#passive.isFull) this.#addPassive(peer)
  }

  get neighbors(): readonly PeerId[] {
    return this.#active.peers
  }

  /** The passive view: peers that can replace a failed neighbor. */
  get passivePeers(): readonly PeerId[] {
    return this.#passive.peers
  }

  sample(count: number): PeerId[] {
    return this.#active.sample(count, this.#random)
  }

  start(): void {
    this.#shuffleSoon()
  }

  /**
   * Call this when `from` sends a message that only a neighbor should send. If `from` is not a neighbor, it is asked to
   * disconnect.
   */
  reportActive(from: PeerId): void {
    if (!this.#hasLeft && !this.#active.has(from)) this.#disconnect(from, false)
  }

  /** Joins the overlay through a peer that is already part of it. */
  join(contact: PeerId): void {
    if (this.#hasLeft || contact === this.#env.self) return
    this.#addNeighbor(contact)
    const join: Join = { tag: HYPARVIEW_TAGS.join }
    this.#send(contact, join)
  }

  /** Disconnects from all neighbors and stops participating in the overlay. */
  leave(): void {
    this.#hasLeft = true
    for (const peer of [...this.#active.peers]) {
      this.#disconnect(peer, true)
      this.#setNeighbor(peer, false)
    }
  }

  onMessage(from: PeerId, message: HyParViewMessage): void {
    if (this.#hasLeft) return
    switch (message.tag) {
      case HYPARVIEW_TAGS.join:
        return this.#onJoin(from)
      case HYPARVIEW_TAGS.forwardJoin:
        return this.#onForwardJoin(from, message)
      case HYPARVIEW_TAGS.neighbor:
        return this.#onNeighborRequest(from, message)
      case HYPARVIEW_TAGS.neighborReply:
        return this.#onNeighborReply(from, message)
      case HYPARVIEW_TAGS.disconnect:
        return this.#onDisconnect(from, message)
      case HYPARVIEW_TAGS.shuffle:
        return this.#onShuffle(from, message)
      default:
        return this.#integrate(message.peers)
    }
  }

  onTimer(kind: number): void {
    if (this.#hasLeft) return
    if (kind === TIMER.reply) return this.#onReplyTimeout()
    if (kind === TIMER.adopt) return this.#adoptNewMembers()
    if (kind === TIMER.rejoin) return this.#onRejoinTimeout()
    this.#intervalMs = Math.max(this.#intervalMs, Math.min(2 * this.#intervalMs, this.#options.maxShuffleIntervalMs))
    this.#shuffleTimer = this.#env.setTimer(this.#intervalMs, TIMER.shuffle, 0)
    const isIsolated = this.#rejectedBy.size > 0 && 2 * this.#active.size < this.#options.activeSize
    this.#rejectedBy.clear()
    this.#hasProbed = false
    this.#shuffle()
    if (this.#passive.size === 0) this.#rejoin()
    else this.#promote(isIsolated)
  }

  onEvent(event: LayerEvent): void {
    const knownEvent = event as RuntimeEvent | MembershipEvent
    if (knownEvent.type === 'undeliverable' || knownEvent.type === 'unreachable') this.#onGone(knownEvent.to)
    else if (knownEvent.type === 'member-gone') this.#onGone(knownEvent.member.peer)
    else if (knownEvent.type === 'member-joined') this.onMember(knownEvent.member.peer)
    else if (knownEvent.type === 'connection' && !knownEvent.isOpen) this.#onConnectionLost(knownEvent.peer)
  }

  #onJoin(newcomer: PeerId): void {
    this.#addNeighbor(newcomer)
    const walk: ForwardJoin = { tag: HYPARVIEW_TAGS.forwardJoin, newcomer, hops: this.#options.activeWalk }
    for (const peer of this.#active.peers) if (peer !== newcomer) this.#send(peer, walk)
  }

  #onForwardJoin(from: PeerId, { newcomer, hops }: ForwardJoin): void {
    this.reportActive(from)
    if (newcomer === this.#env.self) return
    const next = this.#active.pick(this.#random, (peer) => peer !== from && peer !== newcomer)
    if (hops <= 0 || next === undefined || this.#active.size <= 1) return this.#adopt(newcomer)
    if (hops === this.#options.passiveWalk) this.#addPassive(newcomer)
    const remainingHops = Math.min(hops, this.#options.activeWalk) - 1
    this.#send(next, { tag: HYPARVIEW_TAGS.forwardJoin, newcomer, hops: remainingHops })
  }

  /** Adds a peer as a neighbor and notifies it. */
  #adopt(newcomer: PeerId): void {
    if (newcomer === this.#env.self || this.#active.has(newcomer)) return
    this.#addNeighbor(newcomer)
    this.#requestNeighbor(newcomer, true)
  }

  #onNeighborRequest(from: PeerId, { isUrgent }: NeighborRequest): void {
    const isAccepted = isUrgent || this.#active.has(from) || !this.#active.isFull
    if (isAccepted) this.#addNeighbor(from)
    const reply: NeighborReply = { tag: HYPARVIEW_TAGS.neighborReply, isAccepted }
    this.#send(from, reply)
    if (isAccepted) return
    this.#addPassive(from) // it is alive and has a free slot
    this.#probeNeighbors()
  }

  /**
   * Probes all neighbors when there is evidence that a node has failed.
   *
   * Otherwise, dead idle neighbors could go unnoticed after a mass failure. A node with a membership layer skips the
   * probes, because that layer detects failures.
   */
  #probeNeighbors(): void {
    if (this.#hasProbed || this.#contacts !== undefined) return
    this.#hasProbed = true
    for (const peer of this.#active.peers) this.#requestNeighbor(peer, false)
  }

  /**
   * Probes a neighbor whose connection has closed. The neighbor is not dropped, because a connection can close for many
   * reasons.
   */
  #onConnectionLost(peer: PeerId): void {
    if (this.#active.has(peer)) this.#requestNeighbor(peer, false)
  }

  #requestNeighbor(peer: PeerId, isUrgent: boolean): void {
    const request: NeighborRequest = { tag: HYPARVIEW_TAGS.neighbor, isUrgent }
    this.#send(peer, request)
  }

  #onNeighborReply(from: PeerId, { isAccepted }: NeighborReply): void {
    if (from === this.#pendingPeer) this.#clearPendingRequest()
    if (!isAccepted) {
      this.#rejectedBy.add(from)
      this.#setNeighbor(from, false)
    } else if (!this.#active.isFull) this.#addNeighbor(from)
    else if (!this.#active.has(from)) this.#disconnect(from, false) // the view filled up meanwhile, but the peer has already added this node
    this.#promote()
  }

  #onDisconnect(from: PeerId, { isLeaving }: Disconnect): void {
    if (isLeaving) this.#passive.remove(from)
    if (!this.#active.has(from)) return
    this.#setNeighbor(from, false)
    if (!isLeaving) this.#addPassive(from)
    this.#promote()
  }

  #onShuffle(from: PeerId, { origin, hops, peers }: Shuffle): void {
    this.reportActive(from)
    const remainingHops = Math.min(hops, this.#options.activeWalk) - 1
    const next = this.#active.pick(this.#random, (peer) => peer !== from && peer !== origin)
    if (remainingHops > 0 && next !== undefined && this.#active.size > 1) {
      this.#send(next, {
        tag: HYPARVIEW_TAGS.shuffle,
        origin,
        hops: remainingHops,
        peers: peers.slice(0, this.#maxOffered),
      })
      return
    }
    if (origin === this.#env.self) return
    const offered = this.#passive.sample(peers.length + 1, this.#random, (peer) => peer !== origin)
    const reply: ShuffleReply = { tag: HYPARVIEW_TAGS.shuffleReply, peers: offered }
    this.#send(origin, reply)
    this.#offered = offered
    this.#integrate([origin, ...peers])
  }

  #shuffleSoon(): void {
    this.#shuffleTimer = this.#env.setTimer(randomFloat(this.#random) * this.#intervalMs, TIMER.shuffle, 0)
  }

  /** Restores the configured shuffle interval. Called when a neighbor is added or removed. */
  #resetShuffleInterval(): void {
    if (this.#intervalMs === this.#options.shuffleIntervalMs) return
    this.#intervalMs = this.#options.shuffleIntervalMs
    this.#env.clearTimer(this.#shuffleTimer)
    this.#shuffleSoon()
  }

  #shuffle(): void {
    const target = this.#active.nextRoundRobin() // round-robin, so that a dead neighbor is detected within a few shuffles
    if (target === undefined || this.#isFullyConnected) return
    const { shuffleActive, shufflePassive, activeWalk } = this.#options
    const isOther = (peer: PeerId): boolean => peer !== target
    const own = this.#active.sample(shuffleActive, this.#random, isOther)
    const peers = [...own, ...this.#passive.sample(shufflePassive, this.#random)]
    this.#offered = peers
    const shuffle: Shuffle = { tag: HYPARVIEW_TAGS.shuffle, origin: this.#env.self, hops: activeWalk, peers }
    this.#send(target, shuffle)
  }

  /** Whether every other member is already a neighbor, which makes shuffling pointless. */
  get #isFullyConnected(): boolean {
    return this.#contacts !== undefined && this.#active.size >= this.#contacts.liveCount - 1
  }

  /** The maximum number of peers in one shuffle, including the node that started the shuffle. */
  get #maxOffered(): number {
    return this.#options.shuffleActive + this.#options.shufflePassive + 1
  }

  #integrate(peers: readonly PeerId[]): void {
    for (const peer of peers.slice(0, this.#maxOffered)) this.#addPassive(peer)
    this.#offered = []
    this.#promote()
  }

  /**
   * Adds a peer to the passive view. If the view is full, evicts a peer offered in the last shuffle, or else a random
   * one.
   */
  #addPassive(peer: PeerId): void {
    if (peer === this.#env.self || this.#active.has(peer) || this.#passive.has(peer)) return
    if (this.#passive.isFull) {
      const known = this.#offered.find((offered) => this.#passive.has(offered))
      this.#passive.remove(known ?? (this.#passive.pick(this.#random) as PeerId))
    }
    this.#passive.add(peer)
  }

  /** Adds a peer to the active view, dropping a random neighbor if the view is full. */
  #addNeighbor(peer: PeerId): void {
    if (peer === this.#env.self || this.#active.has(peer)) return
    if (this.#active.isFull) {
      const dropped = this.#active.pick(this.#random) as PeerId
      this.#disconnect(dropped, false)
      this.#setNeighbor(dropped, false)
      this.#addPassive(dropped)
    }
    this.#passive.remove(peer)
    this.#setNeighbor(peer, true)
  }

  /**
   * Fills free slots in the active view. Asks one passive peer at a time to become a neighbor.
   * @param isIsolated - Whether this node seems to be cut off from most of the overlay. If so, the request is urgent.
   */
  #promote(isIsolated = false): void {
    if (this.#active.isFull || this.#pendingPeer !== undefined) return
    const isUrgent = isIsolated || this.#active.size === 0
    const isOpen = (peer: PeerId): boolean => !this.#rejectedBy.has(peer)
    const mayAsk = isUrgent || this.#rejectedBy.size < MAX_REJECTIONS
    const candidate = mayAsk ? this.#passive.pick(this.#random, isOpen) : undefined
    if (candidate === undefined) {
      if (this.#active.size === 0) this.#rejoin()
      return
    }
    this.#pendingPeer = candidate
    this.#replyTimer = this.#env.setTimer(this.#options.replyTimeoutMs, TIMER.reply, 0)
    this.#requestNeighbor(candidate, isUrgent)
  }

  /** Ends a rejoin attempt. Tries again if this node still has no neighbor. */
  #onRejoinTimeout(): void {
    this.#isRejoining = false
    if (this.#active.size === 0) this.#promote()
  }

  /**
   * Rejoins the overlay through a random cluster member. This is the last resort when there are no neighbors and no
   * passive peers to ask.
   */
  #rejoin(): void {
    const contact = this.#contacts?.randomLive()
    if (contact === undefined || this.#active.has(contact) || this.#isRejoining) return
    this.#isRejoining = true
    this.#env.setTimer(this.#options.replyTimeoutMs, TIMER.rejoin, 0)
    this.join(contact)
  }

  /**
   * With a small probability, adds a newly joined member as a neighbor. After a partition, such links reconnect the two
   * halves of the overlay, even if no node needs more neighbors.
   *
   * The probability falls as the cluster grows, so the decision waits until a whole batch of joins has been reported.
   * Otherwise this node would underestimate the cluster size and open too many connections.
   */
  protected onMember(peer: PeerId): void {
    if (this.#hasLeft || this.#contacts?.includes?.(peer) === false) return
    if (this.#newMembers === undefined) this.#env.setTimer(0, TIMER.adopt, 0)
    ;(this.#newMembers ??= new Set()).add(peer)
  }

  #adoptNewMembers(): void {
    const peers = this.#newMembers ?? []
    this.#newMembers = undefined
    const others = Math.max(1, (this.#contacts?.liveCount ?? Number.POSITIVE_INFINITY) - 1)
    const linkChance = Math.min(1, this.#options.activeSize / others)
    const adoptChance = 1 - Math.sqrt(1 - linkChance) // the member decides about this node too
    for (const peer of peers) {
      const draw = randomFloat(this.#random)
      if (draw < adoptChance) this.#adopt(peer)
      else if (draw < adoptChance + linkChance && !this.#passive.isFull) this.#addPassive(peer)
    }
  }

  #onReplyTimeout(): void {
    const silent = this.#pendingPeer
    this.#clearPendingRequest()
    if (silent !== undefined) this.#passive.remove(silent)
    this.#promote()
  }

  #clearPendingRequest(): void {
    this.#env.clearTimer(this.#replyTimer)
    this.#pendingPeer = undefined
  }

  /** Handles a peer that is dead or unreachable. */
  #onGone(peer: PeerId): void {
    this.#newMembers?.delete(peer)
    this.#passive.remove(peer)
    if (peer === this.#pendingPeer) this.#clearPendingRequest()
    const wasNeighbor = this.#active.has(peer)
    this.#setNeighbor(peer, false)
    if (this.#hasLeft) return
    this.#promote()
    if (wasNeighbor) this.#probeNeighbors()
  }

  #disconnect(peer: PeerId, isLeaving: boolean): void {
    const disconnect: Disconnect = { tag: HYPARVIEW_TAGS.disconnect, isLeaving }
    this.#send(peer, disconnect)
  }

  /** Updates the active view and emits an event if it changed. */
  #setNeighbor(peer: PeerId, isUp: boolean): void {
    const isChanged = isUp ? this.#active.add(peer) : this.#active.remove(peer)
    if (!isChanged) return
    this.#resetShuffleInterval()
    const event: NeighborEvent = { type: 'neighbor', peer, isUp }
    this.#env.emit(event)
  }

  /** Sends a message over a connection. If the neighbor is dead, the connection breaks and reveals the failure. */
  #send(to: PeerId, message: HyParViewMessage): void {
    this.#env.send(to, message, 'connection')
  }
}

/** After this many rejected neighbor requests, a node stops asking until the next shuffle. */
const MAX_REJECTIONS = 5
