import { type DropCode, isVisitor, sameBytes, utf8Length } from 'hearsay-common'
import type { Env, PeerId } from '../../core/env.ts'
import type { LayerEvent } from '../../core/event.ts'
import { invariant } from '../../core/invariant.ts'
import { LamportClock } from '../../core/lamport-clock.ts'
import type { Layer } from '../../core/layer.ts'
import type { Membership, MembershipEvent, MemberView, StateEvent } from '../../core/ports.ts'
import { PART_OVERHEAD } from '../swim/gossiper.ts'
import { isNameTooLong } from '../swim/limits.ts'
import { SERF_VERSIONS } from '../swim/versions.ts'
import type { SerfEvent, SerfMember } from './events.ts'
import { LANES } from './lanes.ts'
import { LeaveChecker } from './leave-checker.ts'
import {
  type EventSlot,
  type JoinIntent,
  type LeaveIntent,
  type Query,
  SERF_TAGS,
  type SerfMessage,
  type SerfState,
  type UserEvent,
} from './messages.ts'
import type { SerfLayerOptions } from './options.ts'
import { PrunedNames } from './pruned-names.ts'
import { Queries } from './queries.ts'
import { type Admission, RecentRing } from './recent-ring.ts'
import { type InstanceOf, Reconnector } from './reconnector.ts'
import { mayBeLeaving, SerfMemberTable, type SerfMemberEntry, snapshot, update } from './serf-member-table.ts'

const TIMER = {
  reap: 0,
  reconnect: 1,
  leaveIntentSent: 2,
  propagated: 3,
  query: 4,
  reconnectPing: 5,
  leaveCheck: 6,
} as const
/**
 * If a member is still `leaving` after this many milliseconds, it counts as `alive` again. Leaving normally takes at
 * most 11 seconds.
 */
const LEAVING_TIMEOUT_MS = 60_000
/**
 * Each leave intent or user event is sent directly to this many members. The message is gossiped too, but gossip alone
 * misses about 1% of recipients in small clusters.
 */
const DIRECT_FANOUT = 16
/**
 * In a small cluster, a user event is also sent directly to the members. If the last direct send was less than this
 * long ago, the event spreads by gossip alone.
 */
const DIRECT_SEND_GAP_MS = 20
/**
 * How far a removal advances the member clock. After a partition, this node's clock lags until its next push-pull, and
 * peers ignore a removal that is older than the member's last join.
 */
const REMOVAL_LEAD = 100
/** The size of memberlist's type byte, which precedes a Serf message. */
const USER_BYTE = 1
/** The maximum number of events and queries that are held back until this node's first join is answered. */
const MAX_HELD = 256

/** A join that this node has started. */
interface PendingJoin {
  /** Whether to deliver the cluster's past events. */
  readonly replay: boolean
  /** Whether this is the first join, meaning that the node has never known another member before. */
  readonly isFirst: boolean
  /**
   * A sample of the members that this node knew before the join. The node uses this sample to recognize its own
   * cluster.
   */
  readonly known: readonly string[]
}

interface HeldMessage {
  readonly from: PeerId
  readonly message: UserEvent | Query
}

/** Describes a push-pull exchange: its peer, and why it started. */
type Exchange = Pick<StateEvent, 'from' | 'join' | 'isSolicited' | 'mayBeReplay'>

interface SeenEvent {
  readonly name: string
  readonly payload: Uint8Array
}

/**
 * The Serf layer on top of SWIM. It distinguishes graceful leaves from failures, delivers user events once to each
 * member, and reconnects to failed members. It follows the behavior of Serf 0.9 (see README.md).
 *
 * @example
 * const serf = new Serf(env, swim, SERF_DEFAULTS)
 */
export class Serf implements Layer<SerfMessage> {
  readonly queries: Queries
  /**
   * Set this to `false` while the application is behind with its user events. The layer then ignores the events in
   * push-pulls. It does not mark them as seen, so a later push-pull recovers those that are still recent.
   */
  recoversEvents = true
  readonly #env: Env
  readonly #membership: Membership
  readonly #options: Required<SerfLayerOptions>
  readonly #instanceOf: InstanceOf
  readonly #members = new SerfMemberTable()
  readonly #memberClock = new LamportClock(() => this.#membership.wallClock())
  readonly #eventClock = new LamportClock(() => this.#membership.wallClock())
  readonly #recentEvents: RecentRing<SeenEvent>
  readonly #joins = new Map<PeerId, PendingJoin>()
  readonly #reconnector: Reconnector
  readonly #leaveChecker: LeaveChecker
  readonly #pruned = new PrunedNames()
  /**
   * Events and queries that are held back until this node's first join is answered. The answer carries the cluster's
   * Lamport clocks. The node needs those clocks to decide whether a held message predates the join.
   */
  #held: HeldMessage[] | undefined
  #hasKnownMember = false
  #hasReapedFailed = false
  #hasMergedState = false
  /** The Lamport clocks restored from this node's previous instance. Cleared at the first push-pull. */
  #resumed: { readonly event: number; readonly query: number } | undefined
  #lastDirectSendAt = Number.NEGATIVE_INFINITY
  #leaving: 'no' | 'intent' | 'membership' | 'done' = 'no'
  /** How long this node keeps responding after it has left. A node without live peers does not wait. */
  #propagateMs = 0

  /**
   * @param instanceOf - Returns the instance id in a member's metadata. Without this function, restarts are not
   *   detected.
   */
  constructor(env: Env, membership: Membership, options: SerfLayerOptions, instanceOf: InstanceOf = () => undefined) {
    this.#env = env
    this.#membership = membership
    this.#options = { enabled: true, ...options }
    this.#instanceOf = instanceOf
    this.#recentEvents = new RecentRing(options.eventBuffer, sameEvent, sizeOfEvent)
    this.#reconnector = new Reconnector(env, membership, this.#members, options, TIMER, instanceOf)
    this.#leaveChecker = new LeaveChecker(env, membership, this.#members, TIMER.leaveCheck)
    this.queries = new Queries(env, membership, options, TIMER.query)
    if (this.#options.enabled) membership.provideState(() => this.#state())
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

  /**
   * Returns whether a member has left or has been removed. This also works for a member that was never in this node's
   * member list.
   */
  hasLeft(node: string): boolean {
    const entry = this.#members.get(node)
    return entry === undefined ? this.#pruned.has(node) || this.#members.hasLeaveIntent(node) : entry.status === 'left'
  }

  /** Returns whether a member was removed with `prune` and has not returned since. */
  isPruned(node: string): boolean {
    return this.#pruned.has(node)
  }

  /** The Lamport times of the next intent, event and query. */
  get clocks(): { readonly member: number; readonly event: number; readonly query: number } {
    return { member: this.#memberClock.time, event: this.#eventClock.time, query: this.queries.clock.time }
  }

  /** The size of the largest message that fits in a packet, as measured by {@link sizeOf}. */
  get maxMessageBytes(): number {
    return this.#env.packetBudget - PART_OVERHEAD - USER_BYTE
  }

  /** Returns a message's encoded size in bytes, measured the way Serf measures it for its size limits. */
  sizeOf(message: SerfMessage): number {
    return this.#env.sizeOf(message) - USER_BYTE
  }

  /**
   * Joins a peer's cluster.
   * @param replay - Whether to deliver events from before the join. A node that rejoins its cluster always delivers
   *   those events.
   */
  join(peer: PeerId, replay = false): void {
    const isFirst = !this.#hasKnownMember
    if (isFirst && !this.#hasMergedState) this.#held ??= []
    const known = [...this.members()].slice(0, DIRECT_FANOUT).map(({ node }) => node)
    this.#joins.set(peer, { replay, isFirst, known })
    this.#membership.join(peer)
  }

  /** Leaves gracefully. Emits `leave-done` once the leave has been broadcast. */
  leave(): void {
    if (this.#leaving !== 'no') return
    this.#leaving = 'intent'
    // A seed that has not answered yet may have admitted this node already.
    if (this.#membership.liveCount > 1 || this.#joins.size > 0) this.#propagateMs = this.#options.leavePropagateMs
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
   * Sets a failed member's status to `left`, which stops reconnect attempts. If the member is still running, it
   * refutes this status. With `prune`, the member is also deleted from the table once it is gone.
   * @param onSent - Called once the broadcast has been sent.
   */
  remove(node: string, prune: boolean, onSent: () => void): void {
    this.#memberClock.witness(this.#memberClock.time + REMOVAL_LEAD)
    const intent: LeaveIntent = { tag: SERF_TAGS.leaveIntent, ltime: this.#memberClock.tick(), node, prune }
    this.#applyLeave(intent)
    if (!this.#options.enabled || this.#membership.liveCount <= 1) return onSent()
    this.#membership.sendToAll(intent, DIRECT_FANOUT)
    this.#membership.broadcast(intent, LANES.intents, onSent)
  }

  /** Lists a member from before this node's restart as failed, and starts to reconnect to it. */
  addFailed(node: string, peer: PeerId): void {
    if (this.#members.get(node) !== undefined || this.hasLeft(node) || this.#membership.find(node) !== undefined) return
    const view: MemberView = {
      node,
      peer,
      meta: new Uint8Array(0),
      incarnation: 0,
      state: 'dead',
      versions: SERF_VERSIONS,
    }
    const entry = this.#members.add(view, this.#env.now())
    entry.status = 'failed'
    entry.goneAt = this.#env.now()
    this.#emit({ type: 'address-retained', peer }) // as its join would have done
    this.#reconnector.add(view, 'failed')
    this.#emit({ type: 'fail', member: snapshot(entry), isRestored: true })
  }

  /**
   * Restores the Lamport clocks of this node's previous instance. Events and queries up to and including the times in
   * `seen` count as already delivered.
   */
  resume(seen: { readonly member: number; readonly event: number; readonly query: number }): void {
    this.#resumed = seen
    this.#memberClock.witness(seen.member, true)
    if (this.#eventClock.witness(seen.event, true) === undefined) this.#recentEvents.ignoreBefore(seen.event + 1)
    this.queries.resume(seen.query)
  }

  /**
   * Broadcasts a user event to all members, including this node. Returns the event's Lamport time.
   * @param onSent - Called when the event leaves the gossip queue.
   * @param isDelivered - Whether this node has already received the event through {@link deliverEvent}.
   */
  sendEvent(name: string, payload: Uint8Array, coalesce: boolean, onSent?: () => void, isDelivered = false): number {
    const ltime = this.#eventClock.tick()
    const event: UserEvent = { tag: SERF_TAGS.userEvent, ltime, name, payload, coalesce }
    this.#recentEvents.admit(ltime, { name, payload }, this.#eventClock.time)
    this.#emit(isDelivered ? { type: 'events-skipped', ltime } : { type: 'user-event', ltime, name, payload, coalesce })
    if (this.#options.enabled) this.#membership.broadcast(event, LANES.events, onSent)
    this.#sendEventDirectly(event)
    return ltime
  }

  /** Delivers a user event on this node only, and returns its Lamport time. */
  deliverEvent(name: string, payload: Uint8Array, coalesce: boolean): number {
    const ltime = this.#eventClock.time
    this.#emit({ type: 'user-event', ltime, name, payload, coalesce })
    return ltime
  }

  onMessage(from: PeerId, message: SerfMessage): void {
    if (!this.#options.enabled) return
    switch (message.tag) {
      case SERF_TAGS.joinIntent:
      case SERF_TAGS.leaveIntent:
        return this.#onIntent(from, message)
      case SERF_TAGS.userEvent:
      case SERF_TAGS.query:
        return this.#onEventOrQuery(from, message)
      case SERF_TAGS.state:
        return this.#onState({ from, join: false, isSolicited: false }, message)
      default:
        return this.queries.onMessage(from, message)
    }
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.reap) this.#reap()
    else if (kind === TIMER.reconnect) this.#reconnector.onReconnectTimer()
    else if (kind === TIMER.reconnectPing) this.#reconnector.onPingTimer()
    else if (kind === TIMER.leaveIntentSent) this.#leaveMembership()
    else if (kind === TIMER.leaveCheck) this.#leaveChecker.onTimer()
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
          this.#onState(membershipEvent, membershipEvent.state as SerfState)
        else this.#onForeign(membershipEvent.from)
        return
      case 'user-data':
        return this.#onForeign(membershipEvent.from)
      case 'joined':
        return this.#onJoinedCluster(membershipEvent.peer)
      case 'join-failed':
        this.#joins.delete(membershipEvent.peer)
        return
      case 'left':
        if (this.#leaving === 'membership') this.#env.setTimer(this.#propagateMs, TIMER.propagated, 0)
        return
    }
  }

  checkInvariants(): void {
    for (const { node, peer, status, statusLtime } of this.#members.entries()) {
      invariant(statusLtime < this.#memberClock.time, 'the member clock is ahead of every intent')
      if (node === this.#membership.node) continue
      const view = this.#membership.find(node)
      const agrees = status === 'alive' || status === 'leaving' ? isLive(view) && view.peer === peer : !isLive(view)
      invariant(agrees, 'Serf and SWIM agree on whether a member is live, and at which address')
    }
  }

  #onJoined(view: MemberView): void {
    this.#reconnector.onJoined(view.node)
    const known = this.#members.get(view.node)
    if (known === undefined && this.#pruned.isStale(view, this.#instanceOf(view.meta))) return // ignored until it proves to be alive
    if (known === undefined) this.#pruned.clear(view.node)
    this.#hasKnownMember ||= view.node !== this.#membership.node
    const previousPeer = known?.peer
    const entry = known ?? this.#members.add(view, this.#env.now())
    if (known !== undefined) {
      update(entry, view)
      entry.status = 'alive'
      entry.reportedLeaveLtime = 0
    }
    if (mayBeLeaving(entry)) this.#leaveChecker.schedule()
    this.#emit({ type: 'join', member: snapshot(entry), ...(previousPeer !== undefined && { previousPeer }) })
  }

  #onGone(view: MemberView): void {
    this.#reconnector.delete(view.node)
    const entry = this.#members.get(view.node)
    if (entry === undefined) return
    invariant(entry.status === 'alive' || entry.status === 'leaving', 'a member joins again before it is gone again')
    update(entry, view)
    // Serf checks only the intent. Here, SWIM's `left` state also counts as a graceful leave.
    entry.status = mayBeLeaving(entry) || view.state === 'left' || isVisitor(view.node) ? 'left' : 'failed'
    entry.statusLtime = Math.max(entry.statusLtime, entry.reportedLeaveLtime)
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

  /** Handles an ack. A member that was pruned becomes a member again when it sends an ack, unless it is leaving. */
  #onAck(view: MemberView): void {
    const entry = this.#members.get(view.node)
    if (entry?.status !== 'leaving' && this.#pruned.clear(view.node) && entry === undefined) this.#onJoined(view)
  }

  /** Rejects a message that has an unknown format. Does nothing if Serf is disabled. */
  #onForeign(from: PeerId): void {
    if (this.#options.enabled) this.#membership.reject(from, 'ERR_MALFORMED')
  }

  #onIntent(from: PeerId, intent: JoinIntent | LeaveIntent): void {
    if (!this.#witnessIntent(from, intent)) return
    const isAboutSelf = intent.node === this.#membership.node
    if (isAboutSelf && intent.tag === SERF_TAGS.leaveIntent && this.#leaving === 'no') return this.#refute(from, intent)
    const hasRoom = this.#members.get(intent.node) !== undefined || this.#members.hasRoomForIntent(intent.node)
    if (!hasRoom) this.#membership.reject(from, 'ERR_TABLE_FULL')
    const isNew = intent.tag === SERF_TAGS.joinIntent ? this.#applyJoin(intent) : this.#applyLeave(intent)
    if (isNew) this.#broadcast(intent, LANES.intents)
  }

  /** Answers a leave intent about this node. The sender gets the join directly, because its gossip may be over. */
  #refute(from: PeerId, { node, ltime }: LeaveIntent): void {
    const self = this.#members.get(node)
    if (self === undefined) return
    if (ltime >= self.statusLtime) this.#announceJoin()
    const intent: JoinIntent = { tag: SERF_TAGS.joinIntent, ltime: self.statusLtime, node }
    this.#membership.sendTo(from, intent)
  }

  /** Advances the member clock past an intent's Lamport time. Returns `false` if the intent exceeds a limit. */
  #witnessIntent(from: PeerId, { node, ltime }: JoinIntent | LeaveIntent): boolean {
    const code = isNameTooLong(node) ? 'ERR_TOO_LARGE' : this.#memberClock.witness(ltime)
    if (code !== undefined) this.#membership.reject(from, code)
    return code === undefined
  }

  /** Applies a join intent. Returns whether the intent is new and should be rebroadcast. */
  #applyJoin(intent: JoinIntent): boolean {
    const entry = this.#members.get(intent.node)
    const hasRejoined = this.#pruned.clearIfLater(intent.node, intent.ltime)
    if (entry === undefined) {
      const isNew = this.#members.rememberIntent(intent.node, 'join', intent.ltime, this.#env.now())
      const view = hasRejoined ? this.#membership.find(intent.node) : undefined
      if (isLive(view)) this.#onJoined(view)
      return isNew
    }
    if (intent.ltime <= entry.statusLtime) return false
    entry.statusLtime = intent.ltime
    if (entry.status === 'leaving') entry.status = 'alive' // the leave belonged to a previous instance
    return true
  }

  /** Applies a leave intent. Returns whether the intent is new and should be rebroadcast. */
  #applyLeave(intent: LeaveIntent): boolean {
    const entry = this.#members.get(intent.node)
    if (entry === undefined) {
      const isNew = this.#members.rememberIntent(intent.node, 'leave', intent.ltime, this.#env.now())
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

  /** Applies a leave from the push-pull of the peer `from`, which may be about a previous instance of the member. */
  #applyReportedLeave(from: PeerId, intent: LeaveIntent): void {
    const { node, ltime } = intent
    const entry = this.#members.get(node)
    if (entry === undefined) return void this.#members.rememberIntent(node, 'reported-leave', ltime, this.#env.now())
    const isSecondHand = entry.peer !== from && node !== this.#membership.node
    if (entry.status !== 'alive' || !isSecondHand) return void this.#applyLeave(intent)
    if (ltime <= Math.max(entry.statusLtime, entry.reportedLeaveLtime)) return
    if (!mayBeLeaving(entry)) entry.goneAt = this.#env.now()
    entry.reportedLeaveLtime = ltime
    this.#leaveChecker.schedule()
  }

  #markLeaving(entry: SerfMemberEntry): void {
    if (entry.status === 'alive') {
      entry.status = 'leaving'
      entry.goneAt = this.#env.now()
      this.#leaveChecker.schedule()
      this.#emit({ type: 'leaving', member: snapshot(entry) })
    } else if (entry.status === 'failed') {
      entry.status = 'left'
      this.#reconnector.delete(entry.node)
      this.#emit({ type: 'leave', member: snapshot(entry) })
    }
  }

  /** Removes a member from the member list. If the member is still leaving, the removal waits until it has left. */
  #prune(entry: SerfMemberEntry): void {
    this.#pruned.add(entry.node, entry.statusLtime, entry.incarnation, this.#env.now(), this.#instanceOf(entry.meta))
    if (entry.status === 'left') this.#forget(entry)
  }

  /** Marks a `leaving` member as alive again. */
  #cancelLeaving(entry: SerfMemberEntry): void {
    entry.status = 'alive'
    entry.reportedLeaveLtime = 0
    this.#pruned.clear(entry.node)
  }

  #forget(entry: SerfMemberEntry): void {
    this.#hasReapedFailed ||= entry.status === 'failed'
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

  #onEventOrQuery(from: PeerId, message: UserEvent | Query): void {
    if (this.#held !== undefined) return this.#hold(this.#held, from, message)
    if (message.tag === SERF_TAGS.query) return this.queries.onMessage(from, message)
    const outcome = this.#receiveEvent(message)
    if (outcome !== 'new' && outcome !== 'duplicate') this.#membership.reject(from, outcome)
  }

  #hold(held: HeldMessage[], from: PeerId, message: UserEvent | Query): void {
    if ((message.wire?.length ?? 0) > this.#env.packetBudget) return this.#membership.reject(from, 'ERR_TOO_LARGE')
    held.push({ from, message })
    if (held.length <= MAX_HELD) return
    held.shift()
    this.#membership.reject(from, 'ERR_TABLE_FULL')
  }

  #receiveEvent(event: UserEvent): Admission | DropCode {
    if (utf8Length(event.name) + event.payload.length > this.#options.userEventLimit) return 'ERR_TOO_LARGE'
    return this.#eventClock.witness(event.ltime) ?? this.#admitEvent(event)
  }

  /** Delivers and gossips an event if it is new. */
  #admitEvent(event: UserEvent): Admission {
    const { ltime, name, payload, coalesce } = event
    const admission = this.#recentEvents.admit(ltime, { name, payload }, this.#eventClock.time)
    if (admission !== 'new') return admission
    this.#emit({ type: 'user-event', ltime, name, payload, coalesce })
    this.#broadcast(event, LANES.events)
    return admission
  }

  #onJoinedCluster(peer: PeerId): void {
    if (this.#joins.delete(peer) && this.#leaving === 'no') this.#announceJoin() // a join intent would cancel the leave
  }

  #announceJoin(): void {
    const ltime = this.#memberClock.tick()
    const intent: JoinIntent = { tag: SERF_TAGS.joinIntent, ltime, node: this.#membership.node }
    this.#applyJoin(intent)
    this.#broadcast(intent, LANES.intents)
  }

  #broadcast(message: SerfMessage, lane: 1 | 3): void {
    // A node announces a join for each of its seeds. Only the latest one matters, and the others would delay all gossip.
    const name = message.tag === SERF_TAGS.joinIntent ? message.node : undefined
    if (this.#options.enabled) this.#membership.broadcast(message, lane, undefined, name)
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
   * Returns the names of the members that have left, for a push-pull. While this node is leaving, the list includes
   * this node. Otherwise, peers would think that this node is joining.
   */
  #leftMembers(): readonly string[] {
    const left = this.#members.namesWithStatus('left')
    return this.#leaving === 'no' ? left : [...left, this.#membership.node]
  }

  #onState(exchange: Exchange, state: SerfState): void {
    const { from, isSolicited, mayBeReplay } = exchange
    const join = isSolicited ? this.#joins.get(from) : undefined
    const queryTime = this.queries.clock.time
    if (this.#witnessClock(exchange, this.#memberClock, state.ltime) && !mayBeReplay) this.#mergeIntents(from, state)
    const hasQueryTime = this.#witnessClock(exchange, this.queries.clock, state.queryLtime)
    const isFirstContact = join?.isFirst === true || (exchange.join && !this.#hasMergedState)
    if (hasQueryTime && isFirstContact) this.queries.resume(state.queryLtime - 1)
    else if (this.queries.clock.time > queryTime) this.queries.noteMissed()
    const hasEventTime = this.#witnessClock(exchange, this.#eventClock, state.eventLtime)
    if (hasEventTime && join?.replay === false && !this.#isReturning(join, state)) this.#skipEvents(state.eventLtime)
    if (hasEventTime && this.recoversEvents && !mayBeReplay && (join !== undefined || !this.#isAboutToSkip()))
      this.#recoverEvents(from, state.events)
    this.#sendMissedPrunes(from, state)
    this.#shareResumedClocks(state)
    if (isSolicited || hasQueryTime) this.#releaseHeld()
  }

  /** Advances a local Lamport clock to a peer's time. Returns `false` if the peer's time is implausible. */
  #witnessClock({ from, isSolicited }: Exchange, clock: LamportClock, time: number): boolean {
    const code = clock.witness(time - 1, isSolicited)
    if (code !== undefined) this.#membership.reject(from, code)
    return code === undefined
  }

  #mergeIntents(from: PeerId, { leftMembers, statusLtimes }: SerfState): void {
    const merge = (intent: JoinIntent | LeaveIntent): void => {
      if (!this.#witnessIntent(from, intent)) return
      if (intent.tag === SERF_TAGS.joinIntent) this.#applyJoin(intent)
      else this.#applyReportedLeave(from, intent)
    }
    const left = new Set(leftMembers)
    for (const node of left)
      merge({ tag: SERF_TAGS.leaveIntent, ltime: (statusLtimes.get(node) ?? 0) + 1, node, prune: false })
    for (const [node, ltime] of statusLtimes) if (!left.has(node)) merge({ tag: SERF_TAGS.joinIntent, ltime, node })
  }

  /**
   * Returns whether a join reconnects this node to its previous cluster. After this node has reaped a failed member, it
   * might no longer recognize that cluster. From then on, every join is treated as a reconnection.
   */
  #isReturning({ isFirst, known }: PendingJoin, { statusLtimes }: SerfState): boolean {
    return (
      !isFirst && (this.#hasReapedFailed || [this.#membership.node, ...known].some((node) => statusLtimes.has(node)))
    )
  }

  /** Returns whether this node's first join is pending and will skip the cluster's earlier events. */
  #isAboutToSkip(): boolean {
    return !this.#hasMergedState && [...this.#joins.values()].some(({ isFirst, replay }) => isFirst && !replay)
  }

  #skipEvents(before: number): void {
    this.#recentEvents.ignoreBefore(before)
    this.#emit({ type: 'events-skipped', ltime: before - 1 })
  }

  /**
   * Sends the Lamport clocks that this node restored at startup to members whose clocks are behind. That can happen
   * after a cluster restart. Otherwise, those members would give new events and queries old Lamport times, and this
   * node would ignore them.
   */
  #shareResumedClocks({ eventLtime, queryLtime }: SerfState): void {
    const resumed = this.#resumed
    this.#resumed = undefined
    if (resumed === undefined || (eventLtime > resumed.event && queryLtime > resumed.query)) return
    const others = [...this.#membership.members()].filter((view) => isLive(view) && view.peer !== this.#env.self)
    for (const { peer } of others.slice(0, DIRECT_FANOUT)) this.#membership.join(peer)
  }

  #releaseHeld(): void {
    const held = this.#held ?? []
    this.#held = undefined
    this.#hasMergedState = true
    for (const { from, message } of held) this.#onEventOrQuery(from, message)
  }

  /** Sends a peer the prune messages (member removals) that it missed while it was unreachable. */
  #sendMissedPrunes(from: PeerId, { statusLtimes }: SerfState): void {
    for (const { node, ltime } of this.#pruned.missedBy(statusLtimes)) {
      if (isLive(this.#membership.find(node))) continue // the peer may be right
      this.#membership.sendTo(from, { tag: SERF_TAGS.leaveIntent, ltime, node, prune: true } as LeaveIntent)
    }
  }

  /** Takes a peer's event buffer, and delivers the events that this node has missed, oldest first. */
  #recoverEvents(from: PeerId, slots: readonly (EventSlot | undefined)[]): void {
    for (const { ltime, events } of slots.filter((slot) => slot !== undefined).sort((a, b) => a.ltime - b.ltime)) {
      for (const { name, payload } of events) {
        const outcome = this.#receiveEvent({ tag: SERF_TAGS.userEvent, ltime, name, payload, coalesce: false })
        if (outcome === 'ERR_TOO_OLD') break // every exchange repeats the events that a join skipped
        if (outcome !== 'new' && outcome !== 'duplicate') this.#membership.reject(from, outcome)
      }
    }
  }

  #reap(): void {
    const now = this.#env.now()
    for (const entry of this.#members.entries()) {
      if (mayBeLeaving(entry) && now - entry.goneAt > LEAVING_TIMEOUT_MS) this.#cancelLeaving(entry)
      if (entry.status === 'alive') continue
      const retentionMs = entry.status === 'left' ? this.#options.tombstoneTimeoutMs : this.#options.reconnectTimeoutMs
      const isGone = entry.status === 'left' || entry.status === 'failed'
      if (isGone && (now - entry.goneAt > retentionMs || isVisitor(entry.node))) this.#expire(entry)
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

/** Returns an upper estimate of an event's size in memory, in bytes. */
function sizeOfEvent({ name, payload }: SeenEvent): number {
  return 2 * name.length + payload.length + 64
}

function sameEvent(a: SeenEvent, b: SeenEvent): boolean {
  return a.name === b.name && sameBytes(a.payload, b.payload)
}
