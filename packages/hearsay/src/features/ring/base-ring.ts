import { listNames } from 'hearsay-common'
import { type ReadyCheck, Waiters, type WaitOptions } from 'hearsay-common/io'
import { DEFAULT_LEAVE_TIMEOUT_MS, type LeaveOptions, type UnconfirmedState } from '../../node/leave.ts'
import { type Context, nameOf } from '../../plugin-api/context.ts'
import { Handle, type HandleEvents } from '../../plugin-api/handle.ts'
import type { Finding } from '../../transport/ports.ts'
import type { Need } from '../quorum/index.ts'
import type { RingStats } from './api.ts'
import type { BaseContext } from './context.ts'

/** How long a leaving member waits for its peers to learn that it no longer serves requests. */
const ANNOUNCE_MS = 1000

/**
 * This node's membership of one ring: its weight, its quorum, its readiness and its leave. A subclass stores the keys,
 * and moves them when their owners change. `OpenRing` hands the keys over, and a sharded map replicates them.
 */
export abstract class BaseRing<
  Events extends HandleEvents & Record<keyof Events, unknown[]> = HandleEvents,
  C extends BaseContext = BaseContext,
> extends Handle<Events> {
  readonly context: C
  readonly plugin: Context
  /** Notified whenever the ownership or the quorum may have changed. */
  protected readonly waiters: Waiters
  /** The weight that the application wants. This node announces 0 instead while it must own no keys. */
  protected weight: number
  /**
   * The ring passes through these phases in order, and may skip some. It hands its keys over while `draining` and while
   * `closing`, but only `closing` ends in a stop.
   */
  protected phase: 'open' | 'draining' | 'closing' | 'stopped' = 'open'
  /** Whether this node has ever had a quorum. */
  #hadQuorum = false
  /** Whether this node has ever been meant to own keys. It then keeps its lease until the ring stops. */
  #isOwner = false

  constructor(plugin: Context, context: C, signal?: AbortSignal) {
    super(plugin, context.settings.kind, context.settings.name, signal)
    this.plugin = plugin
    this.context = context
    this.weight = context.settings.weight
    this.waiters = new Waiters(context.host)
  }

  /** Whether the keys that this node owns have arrived. */
  protected abstract get hasKeys(): boolean

  /** Whether the other members have all keys that this node no longer owns. */
  protected abstract get isHandedOver(): boolean

  /** Returns the keys that a handover has left on this node. */
  protected abstract remainingKeys(): string[]

  /** Ends a handover for good, and reports what it could not hand over. */
  abstract conclude(keys: readonly string[], limits: WaitOptions): UnconfirmedState[] | Promise<UnconfirmedState[]>

  /** Whether the application's code is running on a key. */
  get isBusy(): boolean {
    return false
  }

  /** Whether a handover is still listing or sending keys. It then continues even if no member is left to take them. */
  protected get isHandingOver(): boolean {
    return false
  }

  /** Read by `createProbes()`. */
  get requiresQuorum(): boolean {
    return this.context.settings.requireQuorum
  }

  /** Whether this node has lost its quorum, or its lease. Requests then wait instead of being sent. */
  get isCutOff(): boolean {
    return this.#hadQuorum && this.#lacksMajority()
  }

  /** The services that the ring needs from the voters. */
  get need(): Need {
    return this.requiresQuorum ? (this.#isOwner ? 'lease' : 'quorum') : 'none'
  }

  /** Announces this node's weight, or 0 if it must own no keys. */
  updateWeight(mayOwnKeys = true): void {
    const { node, settings, ownership, run, hasQuorum, describeIncompatible } = this.context
    const hasTags = Object.entries(settings.tags).every(([tag, value]) => node.tags[tag] === value)
    const isEligible = mayOwnKeys && hasTags && hasQuorum() && describeIncompatible() === undefined
    this.#hadQuorum ||= hasQuorum()
    this.#isOwner ||= hasTags && this.weight > 0
    this.context.updateLease()
    if (!this.isStopped) run(() => ownership.setWeight(isEligible && this.phase === 'open' ? this.weight : 0))
    this.onProgress() // the quorum may have changed
  }

  /**
   * Handles a change of the node's lease. Returns true if a term (an unbroken period with a lease) has ended. All work
   * that started in that term must then stop.
   */
  onLease(): boolean {
    return this.requiresQuorum && this.context.run(() => this.context.ownership.onLease())
  }

  /** Resumes any work that was waiting for an ownership change. */
  onProgress(): void {
    this.waiters.notify()
  }

  /** Sends this node's status to the peers that need it. */
  flush(): void {
    if (!this.isStopped) this.context.run(() => this.context.ownership.flush([]))
  }

  /** Resolves after the next change of the ownership, or after a delay. */
  nextChange(options: WaitOptions): Promise<void> {
    return this.waiters.next(options)
  }

  /** Hands this node's keys over to other members. Resolves with the keys that could not be moved within `limits`. */
  async handOver(limits: WaitOptions, phase: 'draining' | 'closing' = 'draining'): Promise<string[]> {
    const { host, ownership, counters, run } = this.context
    const hasNoOwner = (): boolean => ownership.isReady && ownership.placement.candidates.length === 0
    const isDone = (): boolean => this.isHandedOver || (hasNoOwner() && !this.isHandingOver)
    const deadline = host.now() + (limits.timeoutMs ?? Infinity)
    const wasLeaving = this.phase !== 'open'
    if (!wasLeaving || this.phase === 'draining') this.phase = phase
    this.updateWeight()
    if (ownership.isLarge && !wasLeaving) run(() => ownership.refresh())
    this.flush()
    try {
      if ((await this.waiters.wait(isDone, limits)) && !wasLeaving && (counters.served > 0 || ownership.isLarge))
        await this.waiters.wait(() => ownership.isReady, { signal: limits.signal, timeoutMs: ANNOUNCE_MS })
      const leftMs = (): number => Math.min(ownership.expectsOwnerMs, deadline - host.now())
      while (leftMs() > 0 && !this.isHandedOver)
        if (await this.waiters.wait(() => !hasNoOwner(), { ...limits, timeoutMs: Math.ceil(leftMs()) }))
          return await this.handOver({ ...limits, timeoutMs: Math.max(0, deadline - host.now()) }, phase)
    } catch {
      // aborted or closed: the result says what remains
    }
    return this.remainingKeys()
  }

  /** Ends the ring without a handover. */
  stop(): void {
    if (this.isStopped) return
    this.phase = 'stopped'
    this.waiters.close(this.closedError())
    this.onStop()
    this.context.leave()
    void this.close()
  }

  /** Stops the work of the subclass, before the other members hear that this node has left. */
  protected abstract onStop(): void

  /** Describes why this node cannot serve all of its keys yet. */
  describeWait(): string {
    const { ownership, hasVote, describeIncompatible } = this.context
    const waits = ownership.awaited.slice(0, 3).map(({ peer, shards }) => {
      const problem = shards === 0 ? 'has not confirmed a change' : `has not handed over ${shards} shard(s)`
      return `${nameOf(this.plugin, peer)} ${problem}`
    })
    if (this.#lacksMajority() && !ownership.hasJoined) waits.push('the node has not joined its cluster')
    if (this.#lacksMajority()) waits.push(this.context.describeNoQuorum())
    else if (!hasVote()) waits.push('this node has no vote yet')
    else if (ownership.isReady && !this.hasKeys) waits.push('the members are still moving keys')
    return (
      describeIncompatible() ??
      (waits.join(', ') || 'the node has not joined its cluster, or has not heard from every member that may hold keys')
    )
  }

  /** Describes the live members that have kept this node waiting for `handoffTimeoutMs`. */
  describeOverdue(): Pick<Finding, 'message' | 'advice'> {
    const problem = `${this.describeWait()} after ${this.context.settings.handoffTimeoutMs} ms`
    const advice = 'check the link to that member and its warnings, or stop it'
    return { message: `${problem}, so the keys that this node has gained still wait`, advice }
  }

  findings(): Finding[] {
    const { ownership, settings } = this.context
    const findings: Finding[] = []
    if (ownership.hasJoined && ownership.awaited.some(({ isOverdue }) => isOverdue)) {
      const { message, advice } = this.describeOverdue()
      findings.push({ code: 'ERR_HANDOFF_TIMEOUT', message: `${settings.subject}: ${message}`, advice })
    }
    if (ownership.unleased.length > 0) {
      const message = `${settings.subject} requires a quorum, but not on ${listNames(ownership.unleased)}, so a partition can give a key two owners`
      findings.push({ code: 'ERR_BAD_OPTION', message, advice: 'give every member the same value of requireQuorum' })
    }
    return findings
  }

  stats(): RingStats {
    const { ownership, counters } = this.context
    const { ring: name, placement, self } = ownership
    const none = {
      waiting: 0,
      keysToSend: 0,
      backups: 0,
      keys: 0,
      backupKeys: 0,
      keysWithoutBackup: 0,
      bytes: 0,
      evictedUnused: 0,
      evictedUsed: 0,
      budgetBytes: 0,
      budgetUsedBytes: 0,
      losses: 0,
    }
    return { name, owners: placement.candidates.length, weight: self.weight, ...counters, ...none }
  }

  checkInvariants(): void {
    this.context.ownership.checkInvariants()
  }

  protected get isStopped(): boolean {
    return this.phase === 'stopped'
  }

  /** Whether this node serves all keys that it owns. This can be true before the node has become a voter. */
  protected get isServing(): boolean {
    const { ownership, hasQuorum, describeIncompatible } = this.context
    return ownership.isReady && this.hasKeys && hasQuorum() && describeIncompatible() === undefined
  }

  protected override readyCheck(): ReadyCheck {
    return {
      catchUp: (signal) => this.waiters.wait(() => this.isServing && this.context.hasVote(), { signal }),
      describeWait: () => this.describeWait(),
      isProgressing: this.context.awaitsQuorum, // a restart would not help
    }
  }

  protected override async release(options: LeaveOptions): Promise<UnconfirmedState[]> {
    if (this.isStopped) return []
    const unconfirmed = await this.conclude(await this.handOver(options, 'closing'), options)
    this.stop()
    return unconfirmed
  }

  protected override get closeTimeoutMs(): number {
    return Math.max(DEFAULT_LEAVE_TIMEOUT_MS, this.context.settings.handoffTimeoutMs)
  }

  /**
   * Builds the report of the keys that a handover could not move off this node.
   * @param example - Follows their number in the message.
   */
  protected reportKeys(keys: readonly string[], example = ''): UnconfirmedState {
    const { kind, name, subject } = this.context.settings
    const hasOwner = this.context.ownership.placement.candidates.length > 0
    const cause = hasOwner ? 'the time ran out' : 'no other member owns keys'
    const message = `${subject}: it could not hand over ${keys.length} key(s)${example}, because ${cause}`
    return { kind, name, reason: hasOwner ? 'timeout' : 'no-peer', isOnDisk: false, keys: [...keys], message }
  }

  #lacksMajority(): boolean {
    const { ownership, hasQuorum } = this.context
    return !hasQuorum() || (ownership.term === 0 && ownership.self.weight > 0)
  }
}
