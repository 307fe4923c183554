import { sameBytes } from '../../../base/bytes.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Membership, MembershipEvent, MemberView } from '../../../core/ports.ts'
import { PART_OVERHEAD } from '../swim/gossiper.ts'
import type { SerfEvent, SerfMember } from './events.ts'
import { LamportClock, MAX_WITNESSED_TIME } from '../../../base/lamport-clock.ts'
import { LANES } from './lanes.ts'
import {
  type EventSlot,
  type JoinIntent,
  type LeaveIntent,
  SERF_TAGS,
  type SerfMessage,
  type SerfState,
  type UserEvent,
} from './messages.ts'
import type { SerfOptions } from './options.ts'
import { Queries } from './queries.ts'
import { PrunedNames } from './pruned-names.ts'
import { RecentRing } from './recent-ring.ts'
import { type InstanceOf, Reconnector } from './reconnector.ts'
import { SerfMemberTable, type SerfMemberEntry, snapshot, update } from './serf-member-table.ts'

const TIMER = { reap: 0, reconnect: 1, leaveIntentSent: 2, propagated: 3, query: 4, reconnectPing: 5 } as const
/**
 * A leave completes within 11 seconds. A member that is still alive after this many milliseconds is no longer
 * considered leaving.
 */
const LEAVING_TIMEOUT_MS = 60_000
/**
 * The number of members that receive a leave intent or user event directly. In clusters of up to nine members a
 * broadcast is sent only four times and misses about one member in a hundred. That member would report a graceful leave
 * as a failure, or get the event only at the next push-pull.
 */
const DIRECT_FANOUT = 16
/** Events closer together than this many milliseconds are left to gossip, which batches them. */
const DIRECT_SEND_GAP_MS = 20
/** The size of memberlist's type byte, which precedes a Serf message. */
const USER_BYTE = 1

interface SeenEvent {
  readonly name: string
  readonly payload: Uint8Array
}

/**
 * The Serf layer on top of SWIM. It distinguishes graceful leaves from failures with intents ordered by Lamport clocks,
 * delivers user events once to each member, and reconnects to failed members. It follows the behavior of Serf 0.9 (see
 * README.md).
 *
 * @example
 * const serf = new Serf(env, swim, SERF_DEFAULTS)
 */
export class Serf implements Layer<SerfMessage> {
  readonly queries: Queries
  readonly #env: Env
  readonly #membership: Membership
  readonly #options: SerfOptions
  readonly #members = new SerfMemberTable()
  readonly #memberClock = new LamportClock()
  readonly #eventClock = new LamportClock()
  readonly #recentEvents: RecentRing<SeenEvent>
  /** Pending joins by peer, and whether each should replay past events. */
  readonly #joins = new Map<PeerId, { readonly replay: boolean }>()
  readonly #reconnector: Reconnector
  readonly #pruned = new PrunedNames()
  #lastDirectSendAt = Number.NEGATIVE_INFINITY
  #leaving: 'no' | 'intent' | 'membership' | 'done' = 'no'

  /** @param instanceOf - Tells the runs of a member apart. By default, a name and an address identify a member. */
  constructor(env: Env, membership: Membership, options: SerfOptions, instanceOf: InstanceOf = () => undefined) {
    this.#env = env
    this.#membership = membership
    this.#options = options
    this.#recentEvents = new RecentRing(options.eventBuffer, sameEvent, sizeOfEvent)
    this.#reconnector = new Reconnector(env, membership, this.#members, options, TIMER, instanceOf)
    this.queries = new Queries(env, membership, options, TIMER.query)
    if (options.enabled) membership.provideState(() => this.#state())
  }

  start(): void {
    const self = this.#membership.find(this.#membership.node)
    if (self !== undefined) this.#onJoined(self)
    this.#env.setTimer(this.#options.reapIntervalMs, TIMER.reap, 0)
    this.#reconnector.start()
  }

  /** Yields all members, including this node. */
  *members(): Iterable<SerfMember> {
    for (const entry of this.#members.entries()) yield snapshot(entry)
  }

  member(node: string): SerfMember | undefined {
    const entry = this.#members.get(node)
    return entry === undefined ? undefined : snapshot(entry)
  }

  /** The Lamport times of the next intent, event and query. */
  get clocks(): { readonly member: number; readonly event: number; readonly query: number } {
    return { member: this.#memberClock.time, event: this.#eventClock.time, query: this.queries.clock.time }
  }

  /** The largest {@link sizeOf} that fits in a packet. */
  get maxMessageBytes(): number {
    return this.#env.packetBudget - PART_OVERHEAD - USER_BYTE
  }

  /** Returns the encoded size of a message in bytes, as Serf counts it for its limits. */
  sizeOf(message: SerfMessage): number {
    return this.#env.sizeOf(message) - USER_BYTE
  }

  /**
   * Joins a peer's cluster.
   * @param replay - Whether to deliver events from before the join.
   */
  join(peer: PeerId, replay = false): void {
    this.#joins.set(peer, { replay })
    this.#membership.join(peer)
  }

  /** Leaves gracefully. Emits `leave-done` once the leave has been broadcast. */
  leave(): void {
    if (this.#leaving !== 'no') return
    this.#leaving = 'intent'
    this.#reconnector.stop()
    const intent: LeaveIntent = {
      tag: SERF_TAGS.leaveIntent,
      ltime: this.#memberClock.tick(),
      node: this.#membership.node,
      prune: false,
    }
    this.#applyLeave(intent)
    if (this.#options.enabled && this.#membership.liveCount > 1) {
      this.#env.setTimer(this.#options.broadcastTimeoutMs, TIMER.leaveIntentSent, 0)
      this.#membership.sendToAll(intent, DIRECT_FANOUT)
      this.#membership.broadcast(intent, LANES.intents, () => this.#leaveMembership())
    } else this.#leaveMembership()
  }

  /**
   * Marks a failed member as left, which stops reconnect attempts. With `prune`, the member is also removed from the
   * table once it is gone. A member that is still running refutes the removal.
   * @param onSent - Called once the broadcast has been sent.
   */
  remove(node: string, prune: boolean, onSent: () => void): void {
    const intent: LeaveIntent = { tag: SERF_TAGS.leaveIntent, ltime: this.#memberClock.tick(), node, prune }
    this.#applyLeave(intent)
    if (!this.#options.enabled || this.#membership.liveCount <= 1) return onSent()
    this.#membership.sendToAll(intent, DIRECT_FANOUT)
    this.#membership.broadcast(intent, LANES.intents, onSent)
  }

  /** Restores the clocks of a previous instance. Events and queries up to those times count as delivered. */
  resume(seen: { readonly member: number; readonly event: number; readonly query: number }): void {
    this.#memberClock.witness(seen.member)
    this.#eventClock.witness(seen.event)
    this.#recentEvents.ignoreBefore(seen.event + 1)
    this.queries.resume(seen.query)
  }

  /** Broadcasts a user event, which this node also receives. Returns its Lamport time. */
  sendEvent(name: string, payload: Uint8Array, coalesce: boolean): number {
    const ltime = this.#eventClock.tick()
    const event: UserEvent = { tag: SERF_TAGS.userEvent, ltime, name, payload, coalesce }
    this.#onUserEvent(event)
    this.#sendEventDirectly(event)
    return ltime
  }

  onMessage(from: PeerId, message: SerfMessage): void {
    if (!this.#options.enabled) return
    switch (message.tag) {
      case SERF_TAGS.joinIntent:
        if (this.#applyJoin(message)) this.#broadcast(message, LANES.intents)
        return
      case SERF_TAGS.leaveIntent:
        if (this.#applyLeave(message)) this.#broadcast(message, LANES.intents)
        return
      case SERF_TAGS.userEvent:
        return this.#onUserEvent(message)
      case SERF_TAGS.state:
        return this.#onState(from, message, false)
      default:
        return this.queries.onMessage(message)
    }
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.reap) this.#reap()
    else if (kind === TIMER.reconnect) this.#reconnector.onReconnectTimer()
    else if (kind === TIMER.reconnectPing) this.#reconnector.onPingTimer()
    else if (kind === TIMER.leaveIntentSent) this.#leaveMembership()
    else if (kind === TIMER.query) this.queries.onTimer(key)
    else if (this.#leaving === 'membership') {
      this.#leaving = 'done'
      this.#emit({ type: 'leave-done' })
    }
  }

  onEvent(event: LayerEvent): void {
    const membershipEvent = event as MembershipEvent
    switch (membershipEvent.type) {
      case 'member-joined':
        return this.#onJoined(membershipEvent.member)
      case 'member-gone':
        return this.#onGone(membershipEvent.member)
      case 'member-suspected':
        return this.#reconnector.add(membershipEvent.member, 'suspect')
      case 'member-updated':
      case 'member-refuted':
        return this.#onUpdated(membershipEvent.member, membershipEvent.type === 'member-updated')
      case 'probed':
        return this.#onAck(membershipEvent.member)
      case 'state':
        if (membershipEvent.state.tag === SERF_TAGS.state)
          this.#onState(membershipEvent.from, membershipEvent.state as SerfState, membershipEvent.join)
        return
      case 'joined':
        return this.#onJoinedCluster(membershipEvent.peer)
      case 'join-failed':
        this.#joins.delete(membershipEvent.peer)
        return
      case 'left':
        if (this.#leaving === 'membership') this.#env.setTimer(this.#options.leavePropagateMs, TIMER.propagated, 0)
        return
    }
  }

  #onJoined(view: MemberView): void {
    this.#reconnector.onJoined(view.node)
    const known = this.#members.get(view.node)
    if (known === undefined && this.#pruned.isStale(view)) return // ignored until it proves to be alive
    const previousPeer = known?.peer
    const entry = known ?? this.#members.add(view)
    if (known !== undefined) {
      update(entry, view)
      entry.status = 'alive'
    }
    this.#emit({ type: 'join', member: snapshot(entry), ...(previousPeer !== undefined && { previousPeer }) })
  }

  #onGone(view: MemberView): void {
    this.#reconnector.delete(view.node)
    const entry = this.#members.get(view.node)
    if (entry === undefined || (entry.status !== 'alive' && entry.status !== 'leaving')) return
    update(entry, view)
    // Serf checks only the intent. Here, SWIM's `left` state also counts as a graceful leave.
    entry.status = entry.status === 'leaving' || view.state === 'left' ? 'left' : 'failed'
    entry.goneAt = this.#env.now()
    if (entry.status === 'failed' && !this.#pruned.has(view.node)) this.#reconnector.add(view, 'failed')
    this.#emit({ type: entry.status === 'left' ? 'leave' : 'fail', member: snapshot(entry) })
    if (this.#pruned.has(view.node)) this.#forget(entry)
  }

  #onUpdated(view: MemberView, isUpdate: boolean): void {
    this.#reconnector.delete(view.node)
    const entry = this.#members.get(view.node)
    if (entry === undefined) return this.#onJoined(view) // it was ignored as pruned, and may now have a higher incarnation
    if (!isUpdate) return
    update(entry, view)
    this.#emit({ type: 'update', member: snapshot(entry) })
  }

  /** An ack proves that a pruned member is alive, unless the member is in the process of leaving. */
  #onAck(view: MemberView): void {
    const entry = this.#members.get(view.node)
    if (entry?.status !== 'leaving' && this.#pruned.clear(view.node) && entry === undefined) this.#onJoined(view)
  }

  /** Returns whether the intent is new and should be rebroadcast. */
  #applyJoin(intent: JoinIntent): boolean {
    this.#memberClock.witness(intent.ltime)
    const entry = this.#members.get(intent.node)
    const hasRejoined = this.#pruned.clearIfLater(intent.node, intent.ltime)
    if (entry === undefined) {
      const isNew = this.#members.rememberIntent(intent.node, false, intent.ltime, this.#env.now())
      const view = hasRejoined ? this.#membership.find(intent.node) : undefined
      if (isLive(view)) this.#onJoined(view)
      return isNew
    }
    if (intent.ltime <= entry.statusLtime) return false
    entry.statusLtime = intent.ltime
    if (entry.status === 'leaving') entry.status = 'alive' // the leave belonged to a previous instance
    return true
  }

  /** Returns whether the intent is new and should be rebroadcast. */
  #applyLeave(intent: LeaveIntent): boolean {
    this.#memberClock.witness(intent.ltime)
    const entry = this.#members.get(intent.node)
    if (entry === undefined) {
      const isNew = this.#members.rememberIntent(intent.node, true, intent.ltime, this.#env.now())
      if (isNew && intent.prune) this.#pruned.add(intent.node, intent.ltime, Number.POSITIVE_INFINITY, this.#env.now())
      return isNew
    }
    if (intent.ltime <= entry.statusLtime) return false
    if (intent.node === this.#membership.node && this.#leaving === 'no') {
      this.#announceJoin() // refute: this node is not leaving
      return false
    }
    entry.statusLtime = intent.ltime
    this.#markLeaving(entry)
    if (intent.prune) this.#prune(entry)
    return true
  }

  #markLeaving(entry: SerfMemberEntry): void {
    if (entry.status === 'alive') {
      entry.status = 'leaving'
      entry.goneAt = this.#env.now()
      this.#emit({ type: 'leaving', member: snapshot(entry) })
    } else if (entry.status === 'failed') {
      entry.status = 'left'
      this.#reconnector.delete(entry.node)
      this.#emit({ type: 'leave', member: snapshot(entry) })
    }
  }

  /** A member that is still leaving is removed once it is gone. */
  #prune(entry: SerfMemberEntry): void {
    this.#pruned.add(entry.node, entry.statusLtime, entry.incarnation, this.#env.now())
    if (entry.status === 'left') this.#forget(entry)
  }

  /**
   * Restores a member that stayed alive after a leave intent, because the leave was aborted or issued by another node.
   */
  #cancelLeaving(entry: SerfMemberEntry): void {
    entry.status = 'alive'
    this.#pruned.clear(entry.node)
  }

  #forget(entry: SerfMemberEntry): void {
    this.#members.delete(entry.node)
    this.#emit({ type: 'reap', member: snapshot(entry) })
  }

  /** In a small cluster, sends the event directly instead of waiting for gossip. */
  #sendEventDirectly(event: UserEvent): void {
    const now = this.#env.now()
    const isSmall = this.#membership.liveCount <= DIRECT_FANOUT + 1
    if (!this.#options.enabled || !isSmall || now - this.#lastDirectSendAt < DIRECT_SEND_GAP_MS) return
    this.#lastDirectSendAt = now
    this.#membership.sendToAll(event, DIRECT_FANOUT)
  }

  #onUserEvent(event: UserEvent): void {
    this.#eventClock.witness(event.ltime)
    if (!this.#recentEvents.admit(event.ltime, event, this.#eventClock.time)) return
    const { ltime, name, payload, coalesce } = event
    this.#emit({ type: 'user-event', ltime, name, payload, coalesce })
    this.#broadcast(event, LANES.events)
  }

  #onJoinedCluster(peer: PeerId): void {
    if (this.#joins.delete(peer) && this.#leaving === 'no') this.#announceJoin() // a join intent would cancel the leave
  }

  #announceJoin(): void {
    const ltime = this.#memberClock.time
    const intent: JoinIntent = { tag: SERF_TAGS.joinIntent, ltime, node: this.#membership.node }
    this.#applyJoin(intent)
    this.#broadcast(intent, LANES.intents)
  }

  #broadcast(message: SerfMessage, lane: 1 | 3): void {
    if (this.#options.enabled) this.#membership.broadcast(message, lane)
  }

  #state(): SerfState {
    const statusLtimes = new Map<string, number>()
    for (const entry of this.#members.entries()) statusLtimes.set(entry.node, entry.statusLtime)
    return {
      tag: SERF_TAGS.state,
      ltime: this.#memberClock.time,
      statusLtimes,
      leftMembers: this.#leftMembers(),
      eventLtime: this.#eventClock.time,
      events: this.#recentEvents.slots.map((slot) => slot && { ltime: slot.ltime, events: slot.items }),
      queryLtime: this.queries.clock.time,
    }
  }

  /**
   * Returns the members that have left. A leaving node includes itself, or peers would read its status time as a join.
   */
  #leftMembers(): readonly string[] {
    const left = this.#members.namesWithStatus('left')
    return this.#leaving === 'no' ? left : [...left, this.#membership.node]
  }

  #onState(from: PeerId, state: SerfState, join: boolean): void {
    if (state.ltime > 0) this.#memberClock.witness(state.ltime - 1)
    if (state.eventLtime > 0) this.#eventClock.witness(state.eventLtime - 1)
    if (state.queryLtime > 0) this.queries.clock.witness(state.queryLtime - 1)
    const left = new Set(state.leftMembers)
    for (const node of left) {
      const ltime = (state.statusLtimes.get(node) ?? 0) + 1
      this.#applyLeave({ tag: SERF_TAGS.leaveIntent, ltime, node, prune: false })
    }
    for (const [node, ltime] of state.statusLtimes) {
      if (!left.has(node)) this.#applyJoin({ tag: SERF_TAGS.joinIntent, ltime, node })
    }
    const isValidTime = state.eventLtime <= MAX_WITNESSED_TIME
    if (join && isValidTime && this.#joins.get(from)?.replay === false)
      this.#recentEvents.ignoreBefore(state.eventLtime)
    for (const slot of state.events) if (slot !== undefined) this.#replay(slot)
    this.#sendMissedPrunes(from, state)
  }

  /** Sends a peer the prunes that it missed while it was unreachable. */
  #sendMissedPrunes(from: PeerId, { statusLtimes }: SerfState): void {
    for (const { node, ltime } of this.#pruned.missedBy(statusLtimes)) {
      if (isLive(this.#membership.find(node))) continue // the peer may be right
      this.#membership.sendTo(from, { tag: SERF_TAGS.leaveIntent, ltime, node, prune: true } as LeaveIntent)
    }
  }

  #replay(slot: EventSlot): void {
    for (const { name, payload } of slot.events) {
      this.#onUserEvent({ tag: SERF_TAGS.userEvent, ltime: slot.ltime, name, payload, coalesce: false })
    }
  }

  #reap(): void {
    const now = this.#env.now()
    for (const entry of this.#members.entries()) {
      if (entry.status === 'alive') continue
      const retentionMs = entry.status === 'left' ? this.#options.tombstoneTimeoutMs : this.#options.reconnectTimeoutMs
      const isGone = entry.status === 'left' || entry.status === 'failed'
      if (isGone && now - entry.goneAt > retentionMs) this.#expire(entry)
      if (entry.status === 'leaving' && now - entry.goneAt > LEAVING_TIMEOUT_MS) this.#cancelLeaving(entry)
    }
    for (const entry of this.#members.excessGone()) this.#expire(entry)
    this.#reconnector.prune()
    this.#pruned.expire(now - Math.max(this.#options.reconnectTimeoutMs, this.#options.tombstoneTimeoutMs))
    this.#members.expireIntents(now - this.#options.recentIntentMs)
    this.#env.setTimer(this.#options.reapIntervalMs, TIMER.reap, 0)
  }

  #expire(entry: SerfMemberEntry): void {
    this.#reconnector.retain(entry.node)
    this.#forget(entry)
  }

  #leaveMembership(): void {
    if (this.#leaving !== 'intent') return
    this.#leaving = 'membership'
    this.#membership.leave(this.#options.broadcastTimeoutMs)
  }

  #emit(event: SerfEvent): void {
    this.#env.emit(event)
  }
}

function isLive(view: MemberView | undefined): view is MemberView {
  return view?.state === 'alive' || view?.state === 'suspect'
}

/** An upper estimate: two bytes per character of the name, plus object overhead. */
function sizeOfEvent({ name, payload }: SeenEvent): number {
  return 2 * name.length + payload.length + 64
}

function sameEvent(a: SeenEvent, b: SeenEvent): boolean {
  return a.name === b.name && sameBytes(a.payload, b.payload)
}
