import { BoundedMap, randomFloat } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import type { RuntimeEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { MemberGoneEvent, MemberJoinedEvent, MemberView } from '../../../core/ports.ts'
import { type InvalidationEnv, type InvalidationNode, TIMERS } from './context.ts'
import {
  type Batch,
  type Invalidation,
  type InvalidationMessage,
  INVALIDATION_TAGS,
  MAX_BATCH_ITEMS,
} from './messages.ts'
import { Multicast } from './multicast.ts'
import { View, type ViewMember } from './view.ts'
import { Watermark } from './watermark.ts'

/** The interval between batches. The first batch is sent immediately. */
const BATCH_INTERVAL_MS = 20
/** A batch is full when its length reaches this many UTF-16 code units. */
const BATCH_LENGTH = 16_384
/** The maximum number of batches that a new node saves, to send later to members that it has not discovered yet. */
const MAX_EARLY_BATCHES = 256
/**
 * The interval between a member's reports to the coordinator. It grows with the cluster, so that the coordinator gets
 * about 250 reports a second.
 */
const REPORT_MS = { min: 1000, perMember: 4 }
/** How often the coordinator probes a failed member. It probes one member at a time. */
const PROBE_INTERVAL_MS = 2000
/** How long a member counts as leaving after it has sent its final batch. */
const MAX_LEAVE_MS = 30_000
/**
 * Two timeouts, in milliseconds, for a new node that is waiting for a lost member. After `DOUBT_MS.gap`, the node
 * assumes that it has missed invalidations. After `DOUBT_MS.max`, it stops waiting.
 */
const DOUBT_MS = { gap: 10_000, max: 86_400_000 }

/** A failed member that keeps the watermark from advancing. */
interface FailedMember extends ViewMember {
  readonly since: number
  /**
   * The deadline for a probe to show that the member has stopped. If a probe does so in time, this node stops waiting
   * for the member. After the deadline, a probe is not enough, because the member might have admitted unknown nodes
   * behind a partition.
   */
  readonly silentAt: number
  probedAt: number
  /** Whether another process has taken the member's name. */
  isReplaced: boolean
  /** Whether the member has left of its own accord, while it may have been waiting for nodes that only it knew. */
  hasLeft: boolean
}

/**
 * Broadcasts invalidations and tracks the watermark: the time up to which this node has received every invalidation.
 */
export class Invalidations implements Layer<InvalidationMessage> {
  readonly eventTypes: readonly string[] = ['member-joined', 'member-gone']
  readonly multicast: Multicast
  readonly watermark: Watermark
  readonly #env: InvalidationEnv
  readonly #node: InvalidationNode
  readonly #view: View
  readonly #failed = new Set<FailedMember>()
  readonly #applied = new BoundedMap<string, true>(1024)
  #queue: { readonly items: Invalidation[]; readonly since: number; length: number } | undefined
  #flushedAt = Number.NEGATIVE_INFINITY
  #sequence = 0
  /**
   * The batches that this node published before all members knew about it. They are resent to each newly discovered
   * member.
   */
  #early: { readonly batch: Batch; readonly since: number }[] = []
  readonly #newcomers = new Set<PeerId>()
  /** The members that have sent their final batch but have not left yet. The value is the time of that batch. */
  readonly #leaving = new Map<ViewMember, number>()
  #probedAt = Number.NEGATIVE_INFINITY
  #hasLeft = false
  #isComplete = false

  constructor(env: InvalidationEnv, node: InvalidationNode) {
    this.#env = env
    this.#node = node
    this.#view = new View(node.instance)
    this.multicast = new Multicast(env, node)
    this.watermark = new Watermark(env, node, this.#view, () =>
      this.#hasLeft || this.#failed.size > 0 || !node.isReady() ? undefined : (this.#pendingSince() ?? node.clock()),
    )
  }

  /** The names of the failed members that keep the watermark from advancing. */
  get failed(): string[] {
    return [...this.#failed].map(({ name }) => name)
  }

  /**
   * The names of the unreachable members that keep the watermark from advancing. Only a newly started node waits for
   * them, and only while all of its members are new too.
   */
  get lost(): string[] {
    const { isInDoubt, hasEstablishedMember, lost, searching = [] } = this.watermark
    return isInDoubt && !hasEstablishedMember ? [...[...lost.values()].map(({ name }) => name), ...searching] : []
  }

  /** Whether any invalidation from this node is still queued or unacknowledged. */
  get isPending(): boolean {
    return this.#pendingSince() !== undefined
  }

  /** The names of the caches whose invalidations are still queued or unacknowledged. */
  get unconfirmed(): Set<string> {
    const batches = [...this.multicast.pending].map(({ batch }) => batch)
    return new Set([...batches, this.#queue].flatMap((batch) => batch?.items.map(({ cache }) => cache) ?? []))
  }

  get hasLeft(): boolean {
    return this.#hasLeft
  }

  start(): void {
    this.#env.setTimer(REPORT_MS.min * randomFloat(() => this.#env.random()), TIMERS.report, 0)
  }

  /** Queues an invalidation for all other members. */
  publish(item: Invalidation): void {
    if (this.#queue === undefined) {
      this.#queue = { items: [], since: this.#node.clock(), length: 0 }
      this.#env.setTimer(Math.max(0, this.#flushedAt + BATCH_INTERVAL_MS - this.#env.now()), TIMERS.flush, 0)
    }
    this.#queue.length += item.cache.length + item.target.length
    if (this.#queue.items.push(item) === MAX_BATCH_ITEMS || this.#queue.length >= BATCH_LENGTH) this.#flush()
  }

  /**
   * Stops reporting to the coordinator. If `isComplete` is true and no invalidation is pending, also sends a final
   * batch. The other members can then keep their caches.
   */
  leave(isComplete: boolean): void {
    this.#hasLeft = true
    this.#isComplete = isComplete && !this.isPending
    if (this.#isComplete) this.#sendFinal(this.#view.members.keys())
  }

  /** Stops waiting for a failed member that has been removed from the cluster. */
  onRemoved(name: string, isReaped: boolean): void {
    this.#release((member) => member.name === name && !member.isReplaced && (isReaped || !member.hasLeft))
  }

  /**
   * Called when this node has proof that a failed member's process has stopped. It tells all members.
   */
  onRefused(peer: PeerId): void {
    for (const member of this.#failed) {
      if (member.peer !== peer || member.isStopped) continue
      this.#send(this.#batch({ items: [], stopped: member.instance }), this.#node.clock(), this.#view.members.keys())
      this.#onStopped((other) => other === member)
    }
  }

  onMessage(from: PeerId, message: InvalidationMessage): void {
    if (message.tag === INVALIDATION_TAGS.push) {
      this.#apply(message.batch)
      this.multicast.onPush(from, message)
    } else if (message.tag === INVALIDATION_TAGS.ack) this.multicast.onAck(from, message)
    else this.watermark.onMessage(from, message)
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMERS.flush) this.#flush()
    else if (kind === TIMERS.retry) this.multicast.onTimer(key)
    else if (kind === TIMERS.detour) this.watermark.onDetourTimer(key)
    else if (!this.#hasLeft) {
      if (this.#failed.size > 0) this.#checkFailed()
      if (this.watermark.isInDoubt) this.#checkLost()
      this.#checkLeaving()
      this.watermark.report()
      if (this.watermark.isEstablished && this.#newcomers.size === 0) this.#early = []
      this.#env.setTimer(this.#reportIntervalMs, TIMERS.report, 0)
    }
  }

  onEvent(event: MemberJoinedEvent | MemberGoneEvent | RuntimeEvent): void {
    if (event.type === 'member-joined') this.#onJoined(event.member)
    else if (event.type === 'member-gone') this.#onGone(event.member)
  }

  get #reportIntervalMs(): number {
    return Math.max(REPORT_MS.min, REPORT_MS.perMember * this.#view.members.size)
  }

  #onGone(member: MemberView): void {
    const known = this.#view.members.get(member.peer)
    if (known === undefined) return this.multicast.forget(member.peer)
    this.#remove(known)
    this.watermark.lost.set(known.instance, { ...known, since: this.#env.now() })
    if (this.#mayKnowOthers(known)) this.#waitFor(known, member.state === 'left')
    else if (member.state !== 'left' && !known.isStopped) this.#waitFor(known)
    // A member that left may not have known a new node, and so have sent it no final batch.
    else if (this.watermark.isEstablished || known.isStopped) this.watermark.declareGap()
    else this.#env.emit({ type: 'gap', isFirst: true })
  }

  /**
   * Returns whether a member may know nodes that this node has never heard of. A member that has returned from a
   * partition may have admitted such nodes there. The next watermark rules that out.
   */
  #mayKnowOthers({ returnedAt }: ViewMember): boolean {
    return returnedAt !== undefined && this.watermark.time < returnedAt
  }

  #waitFor(member: ViewMember, hasLeft = false): void {
    const since = this.#env.now()
    const probingMs = (this.#failed.size + 2) * (PROBE_INTERVAL_MS + this.#reportIntervalMs)
    const silentAt = this.#mayKnowOthers(member) ? since : since + probingMs
    const isStopped = member.isStopped || hasLeft
    const probedAt = Number.NEGATIVE_INFINITY
    this.#failed.add({ ...member, since, silentAt, probedAt, isStopped, hasLeft, isReplaced: false })
  }

  #onStopped(matches: (member: FailedMember) => boolean): void {
    this.#release((member) => matches(member) && this.#env.now() < member.silentAt)
    for (const member of this.#failed) member.isStopped ||= matches(member)
  }

  #onJoined({ peer, node: name }: MemberView): void {
    const instance = this.#node.peers.instanceOf(peer) ?? 0
    const hasReturned = [...this.#failed].some((member) => member.instance === instance)
    this.#release((member) => member.instance === instance)
    this.#onStopped((member) => member.peer === peer)
    for (const member of this.#failed) member.isReplaced ||= member.name === name
    const joined = this.#view.add(peer, name, instance)
    if (hasReturned) joined.returnedAt = this.#node.clock()
    this.watermark.lost.delete(instance)
    if (this.#early.length > 0 && this.#newcomers.add(peer).size === 1) this.#env.setTimer(0, TIMERS.flush, 0)
    if (this.#isComplete && this.#newcomers.size === 0) this.#sendFinal([peer])
  }

  #remove(member: ViewMember): void {
    this.#view.remove(member)
    this.#newcomers.delete(member.peer)
    this.multicast.forget(member.peer)
  }

  #apply({ publisher, sequence, items, finalEpoch, finalView, stopped }: Batch): void {
    const version = `${publisher}.${sequence}`
    if (this.#applied.has(version)) return
    this.#applied.set(version, true)
    if (items.length > 0) this.#env.emit({ type: 'invalidated', items })
    if (finalEpoch === undefined && stopped === undefined) return
    const hasKnownView = finalView !== undefined && this.#view.covers(finalView)
    if (stopped !== undefined) this.#onStopped(({ instance }) => instance === stopped)
    else if (hasKnownView) this.#release(({ instance }) => instance === publisher)
    else for (const one of this.#failed) if (one.instance === publisher) one.isStopped = one.hasLeft = true
    const member = [...this.#view.members.values()].find(({ instance }) => instance === (stopped ?? publisher))
    if (member === undefined) return
    if (stopped !== undefined) return void (member.isStopped = true)
    if (!hasKnownView) this.watermark.lost.set(member.instance, { ...member, since: this.#env.now() })
    if (!hasKnownView && this.#mayKnowOthers(member)) this.#waitFor(member, true)
    this.#remove(member)
    this.#leaving.set(member, this.#env.now())
    const { epoch, isEstablished } = this.watermark
    if (!isEstablished) this.#env.emit({ type: 'gap', isFirst: true })
    else if (finalEpoch !== 0 && finalEpoch !== epoch) this.watermark.declareGap()
  }

  #flush(): void {
    if (this.#newcomers.size > 0) for (const { batch, since } of this.#early) this.#send(batch, since, this.#newcomers)
    this.#newcomers.clear()
    if (this.#queue === undefined) return
    const { items, since } = this.#queue
    const batch = this.#batch({ items })
    this.#queue = undefined
    this.#flushedAt = this.#env.now()
    this.#send(batch, since, this.#view.members.keys())
    if (this.watermark.isEstablished || this.#early.length > MAX_EARLY_BATCHES) return
    // With an epoch of its own, this node makes any cluster that it meets clear its caches.
    if (this.#early.push({ batch, since }) > MAX_EARLY_BATCHES) this.watermark.declareGap()
  }

  #batch(fields: Omit<Batch, 'publisher' | 'sequence'>): Batch {
    return { ...fields, publisher: this.#node.instance, sequence: ++this.#sequence }
  }

  #send(batch: Batch, since: number, members: Iterable<PeerId>): void {
    if (!this.multicast.publish(batch, since, members)) this.watermark.declareGap()
  }

  #sendFinal(members: Iterable<PeerId>): void {
    const finalView = this.#failed.size > 0 || this.watermark.isInDoubt ? undefined : this.#view.digest
    this.#send(this.#batch({ items: [], finalEpoch: this.watermark.epoch, finalView }), this.#node.clock(), members)
  }

  #pendingSince(): number | undefined {
    let since = (this.#newcomers.size > 0 ? this.#early[0] : this.#queue)?.since
    for (const delivery of this.multicast.pending) since = Math.min(since ?? delivery.since, delivery.since)
    return since
  }

  /**
   * Stops waiting for each failed member that satisfies `matches`. If there are any, all members clear their caches,
   * because invalidations from the failed members may have been lost.
   */
  #release(matches: (member: FailedMember) => boolean): void {
    const before = this.#failed.size
    for (const member of this.#failed) if (matches(member)) this.#failed.delete(member)
    if (this.#failed.size < before) this.watermark.declareGap()
  }

  /** Clears a member's leaving state if the member is still in the cluster after `MAX_LEAVE_MS`. */
  #checkLeaving(): void {
    for (const [member, since] of this.#leaving) {
      if (this.#env.now() - since < MAX_LEAVE_MS) return
      this.#leaving.delete(member)
      const { peer, name, instance } = member
      if (this.#node.peers.instanceOf(peer) !== instance || this.#view.members.has(peer)) continue
      this.#view.add(peer, name, instance)
      this.watermark.declareGap()
    }
  }

  /**
   * Starts a new epoch if a member has been in `watermark.lost` for too long. A new epoch makes all members clear their
   * caches, even members that are discovered later.
   */
  #checkLost(): void {
    const { watermark } = this
    for (const { instance, since } of watermark.lost.values()) {
      const waitedMs = this.#env.now() - since
      const hasExpired = waitedMs >= Math.min(DOUBT_MS.max, this.#node.failedTimeoutMs)
      if (hasExpired) watermark.lost.delete(instance)
      if (hasExpired || (waitedMs >= DOUBT_MS.gap && watermark.epoch === 0)) watermark.declareGap()
    }
  }

  #checkFailed(): void {
    const now = this.#env.now()
    const { failedTimeoutMs } = this.#node
    const mayReturn = ({ isStopped, isReplaced }: FailedMember): boolean => !isStopped && !isReplaced
    this.#release((member) => !mayReturn(member) && now - member.since >= Math.min(DOUBT_MS.max, failedTimeoutMs))
    const absent = [...this.#failed].filter(mayReturn)
    if (this.#view.members.size >= absent.length) {
      const expired = new Set(absent.filter(({ since }) => now - since >= failedTimeoutMs))
      for (const { name } of expired) this.#env.emit({ type: 'expired', name })
      this.#release((member) => expired.has(member))
    }
    const running = [...this.#failed].filter(({ isStopped }) => !isStopped)
    if (running.length === 0 || now - this.#probedAt < PROBE_INTERVAL_MS || this.watermark.coordinator !== undefined)
      return
    const next = running.reduce((a, b) => (b.probedAt < a.probedAt ? b : a))
    next.probedAt = this.#probedAt = now
    this.#env.emit({ type: 'probe', peer: next.peer })
  }
}
