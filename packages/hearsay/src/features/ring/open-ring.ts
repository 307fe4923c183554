import {
  badOption,
  type ByteReader,
  checkOptions,
  checkString,
  checkValue,
  errorMessage,
  escapeForTerminal,
  HearsayError,
  integers,
  WAIT_RULES,
} from 'hearsay-common'
import { type ReadyCheck, Waiters, type WaitOptions } from 'hearsay-common/io'
import type { PeerId } from '../../core/env.ts'
import type { Member } from '../../node/api.ts'
import type { BaseNode } from '../../node/base-node.ts'
import { currentChain, withChain } from './call-chain.ts'
import { DEFAULT_LEAVE_TIMEOUT_MS, type LeaveOptions, lifecycleOf, type UnconfirmedState } from '../../node/leave.ts'
import { Handle } from '../../plugin-api/handle.ts'
import type { Context } from '../../plugin-api/context.ts'
import type { RequestOptions } from '../rpc/index.ts'
import type { KeyHold, Ring, RingEvents, RingMember, RingRequestOptions, RingStats } from './api.ts'
import { BackedStates } from './backed-states.ts'
import { Backups } from './backups.ts'
import { Balancer } from './balancer.ts'
import { DEFAULT_TIMEOUT_MS, emptyRing, NO_MAJORITY, RingClient } from './client.ts'
import type { RingContext } from './context.ts'
import { HandoffReceiver } from './handoff-receiver.ts'
import { HandoffSender } from './handoff-sender.ts'
import { type Hold, Holds } from './holds.ts'
import { KeyStates } from './key-states.ts'
import { RING_RULES } from './options.ts'
import { type Candidate, Placement, SHARD_COUNT, shardOf } from './protocol/placement.ts'
import { MAX_CLAIMS } from './protocol/protocol.ts'
import { leaseLost, RingServer, type Run } from './server.ts'
import { StandIns } from './stand-ins.ts'
import { checkKey, METHODS, writerFor } from './wire.ts'

/** How long a leaving member waits for its peers to learn that it no longer serves requests. */
const ANNOUNCE_MS = 1000
const SCAN_RETRY_MS = 500
/** A hold needs no I/O, so a loop of them would keep timers and sockets from ever running. */
const HOLDS_PER_TURN = 256
/** The most keys that a report lists for the copies that a leaving member could not hand over. */
const MAX_REPORTED_KEYS = 10_000

/** The interface that an open ring needs from its plugin. */
export interface RingOwner {
  /**
   * Returns whether this node is allowed to own keys. That depends on its tags, its quorum and its peers' protocol
   * versions.
   */
  isEligible(): boolean
  /** Returns whether this node has its vote. Always true without `requireQuorum`. */
  hasVote(): boolean
  sendLoad(member: string, load: number): void
  nameOf(peer: PeerId): string
  /** Called when {@link OpenRing.needsLease} may have changed. */
  updateLease(): void
  /** Keeps the node from closing until a save has ended. */
  track(saving: Promise<unknown>): void
  onClose(): void
}

/** A ring on one node. Methods that are not part of {@link Ring} are for the plugin's use only. */
export class OpenRing extends Handle<RingEvents> implements Ring {
  readonly context: RingContext
  readonly server: RingServer
  readonly receiver: HandoffReceiver
  readonly client: RingClient
  readonly balancer: Balancer | undefined
  readonly backups: Backups | undefined
  readonly standIns: StandIns | undefined
  /** The error message of the last call to the `keys` hook. Undefined if that call did not throw. */
  scanFailure: string | undefined
  /**
   * Overrides how a failed handover is reported. A feature built on a ring, such as a singleton, sets this so that the
   * report names the feature instead of the ring.
   */
  reportAs: UnconfirmedState | undefined
  /** Called when the ring has stopped, before its `close` event. */
  onStopped: (() => unknown) | undefined
  readonly #owner: RingOwner
  readonly #holds = new Holds((key) => {
    this.#sender.enqueue(key)
    if ((this.backups?.replication.change.held.length ?? 0) > 0) this.backups?.onProgress()
  })
  readonly #sender: HandoffSender
  readonly #states: KeyStates | undefined
  readonly #waiters: Waiters
  #weight: number
  /** The shard placement as of the last completed handoff scan. */
  #scanned = new Placement<Candidate>([])
  /**
   * The scan in progress, which looks for keys to hand over. This node sends no status to its peers until the scan has
   * ended.
   */
  #scan: { readonly placement: Placement; readonly steps: Iterator<void> } | undefined
  /** The values of the handoff counters when they were last logged. */
  readonly #logged = { keysSent: 0, keysReceived: 0 }
  #saving: Promise<UnconfirmedState[]> | undefined
  #acquired = 0
  #generation = 0
  #isReadyDue = true
  #isProgressDue = false
  #isRefused = false
  #isOnProbation = true
  /** Whether this node has ever had a quorum. */
  #hadQuorum = false
  /**
   * The ring passes through these phases in order, and may skip some. It hands its keys over while `draining` and while
   * `closing`, but only `closing` ends in a stop.
   */
  #phase: 'open' | 'draining' | 'closing' | 'stopped' = 'open'
  /** The keys whose work was evicted after the ring began to close, or the node to stop. */
  readonly #cutOff = new Set<string>()

  constructor(plugin: Context, context: RingContext, owner: RingOwner, signal: AbortSignal | undefined) {
    super(plugin, 'ring', context.settings.name, signal)
    const { weight, balance, state, backups: count, merge, service } = context.settings
    const holds = this.#holds
    this.context = context
    this.#owner = owner
    this.#weight = weight
    this.#waiters = new Waiters(context.host)
    const lifecycle = lifecycleOf(context.node)
    const backups =
      count === undefined
        ? undefined
        : new Backups(context, {
            heldKeys: () => holds.keys(),
            onProgress: () => this.onProgress(),
            reconcile: (isCurrent) => backed?.reconcile(isCurrent),
            merge: (key, ours, theirs) => (merge ? backed?.merge(key, ours, theirs) : service?.merge(ours, theirs)),
          })
    const backed: BackedStates | undefined =
      state && backups && new BackedStates(context, state, backups, (key) => this.#touch(key))
    const states = backed ?? (state && new KeyStates(context, state))
    const standIns = states && !backed ? new StandIns(context, states, () => this.#onDoubtResolved()) : undefined
    const sender = new HandoffSender(context, holds, {
      states,
      onProgress: () => this.onHandoffProgress(),
      isInDoubt: (shard) => standIns?.doubts(shard) === true,
      delayMs: () => (this.reportAs === undefined ? lifecycle.handlerTimeMs?.() : undefined), // a singleton has its own limit
      onEvicted: (key) => {
        states?.onCutOff(key)
        if (this.#phase === 'closing' || lifecycle.isStopping) this.#cutOff.add(key)
      },
    })
    const onServe = (shard: number): void => {
      this.balancer?.count(shard)
      standIns?.onServed(shard)
    }
    this.backups = backups
    this.standIns = standIns
    this.#states = states
    this.#sender = sender
    this.client = new RingClient(context, this.#waiters, () => this.isCutOff)
    this.receiver = new HandoffReceiver(context, holds, sender, states, (key) => standIns?.onReceived(key))
    this.server = new RingServer(context, { holds, sender, states, standIns, backups, onServe })
    this.balancer =
      balance &&
      new Balancer(context, balance, {
        sendLoad: (member, load) => owner.sendLoad(member, load),
        offer: (member, shards) => this.#askToClaim(member, shards, true, { timeoutMs: balance.intervalMs }),
      })
  }

  /** The node that has opened the ring. */
  get node(): BaseNode {
    return this.context.node
  }

  /** Read by `createProbes()`. */
  get requiresQuorum(): boolean {
    return this.context.settings.requireQuorum
  }

  /** Whether this node has lost its quorum, or its lease. Requests then wait instead of being sent. */
  get isCutOff(): boolean {
    return this.#hadQuorum && this.#lacksMajority()
  }

  /** Whether work on a key is running. */
  get isBusy(): boolean {
    return this.#holds.size > 0
  }

  /**
   * Whether this node needs a quorum lease. Only a ring with `requireQuorum` needs one, and only while the node may own
   * keys or has work running.
   */
  get needsLease(): boolean {
    const { settings, ownership } = this.context
    return settings.requireQuorum && (ownership.self.weight > 0 || this.isBusy)
  }

  owner(key: string): Member {
    this.#assertRunning()
    return this.#memberOf(this.context.ownership.placement.owner(shardOf(checkString('a key', key))))
  }

  owners(key: string, count: number): Member[] {
    this.#assertRunning()
    checkValue('count', count, integers(1))
    const owners = this.context.ownership.placement.owners(shardOf(checkString('a key', key)), count)
    if (owners.length === 0) throw emptyRing(this.context)
    return owners.map((owner) => this.#memberOf(owner))
  }

  owns(key: string): boolean {
    this.context.host.reportLag()
    if (!this.server.serves(checkString('a key', key)) || this.#isStopped) return false
    this.standIns?.onServed(shardOf(key))
    this.#states?.onDirectUse(key)
    return this.#states?.isCurrent(key) !== false
  }

  members(): RingMember[] {
    this.#assertRunning()
    return this.context.ownership.placement.candidates.map((owner) => ({
      member: this.#memberOf(owner),
      weight: owner.weight,
      movedShards: owner.claims.size,
    }))
  }

  async request(key: string, request?: unknown, options: RingRequestOptions = {}): Promise<unknown> {
    this.#assertRunning()
    return this.client.request(key, request, options)
  }

  async deleteState(key: string, options: RequestOptions = {}): Promise<boolean> {
    this.#assertRunning()
    checkKey(key)
    checkOptions(options, WAIT_RULES)
    const writer = writerFor(this.name)
    writer.text(key)
    const read = (response: Uint8Array): boolean => response[0] === 1
    return this.client.send(key, METHODS.deleteState, writer, { ...options, idempotent: true }, read)
  }

  async acquire(key: string, options: RequestOptions = {}): Promise<KeyHold | undefined> {
    return (await this.acquireOrBorrow(key, options)) as KeyHold | undefined
  }

  /**
   * Like `acquire`, but waits only `borrowAfterMs` for a key that is moving to a new owner. After that wait, the call
   * can resolve with the key's old owner. The old owner must then do the work.
   */
  async acquireOrBorrow(
    key: string,
    options: RequestOptions,
    borrowAfterMs?: number,
  ): Promise<KeyHold | Member | undefined> {
    const { host, ownership } = this.context
    const { signal, timeoutMs } = checkLimits(options, DEFAULT_TIMEOUT_MS)
    const deadline = host.now() + timeoutMs
    const hasOwners = (): boolean => ownership.placement.candidates.length > 0
    checkKey(key)
    const check = this.server.checkHolder(key, currentChain())
    if (check !== undefined) await check
    const isKnown = await this.#waiters.wait(() => hasOwners() || ownership.isReady, { signal, timeoutMs })
    this.#assertRunning()
    const run = this.server.createRun(key)
    const hold =
      isKnown && (await this.server.admit(key, { signal, timeoutMs: deadline - host.now() }, borrowAfterMs, run))
    if (typeof hold === 'object')
      return 'lender' in hold ? this.context.node.member(hold.lender) : this.#begin(key, hold, run)
    if (hold === 'busy')
      throw new HearsayError(
        'ERR_BUSY',
        `too many requests wait for a handoff, or for key "${key}", in ring "${this.name}"`,
      )
    if (hold !== 'moved')
      throw new HearsayError(
        'ERR_TIMEOUT',
        `key "${key}" of ring "${this.name}" did not arrive, or stayed in use, for ${timeoutMs} ms`,
      )
    if (!hasOwners()) throw emptyRing(this.context)
    return undefined
  }

  /** Prepares a held key's state, and returns the hold as the application sees it. */
  async #begin(key: string, hold: Hold, run?: Run): Promise<KeyHold> {
    const controller = new AbortController()
    hold.onEvict = (error) => controller.abort(error)
    try {
      const commit = await this.#states?.begin(key)
      let releasing: Promise<void> | undefined
      if (run !== undefined) this.server.startRun(run, hold)
      const release = async (): Promise<void> => {
        if (run !== undefined) this.server.endRun(run)
        try {
          const isLost = hold.isReleased && this.backups !== undefined
          const saving = this.server.finish(key, hold, commit)
          if (saving !== undefined) await saving
          if (isLost) throw controller.signal.reason
        } finally {
          hold.release()
        }
      }
      if (run !== undefined && ++this.#acquired % HOLDS_PER_TURN === 0)
        await new Promise<void>((resolve) => this.context.host.defer(resolve))
      return { release: () => (releasing ??= release()), signal: controller.signal }
    } catch (error) {
      hold.release()
      throw error
    }
  }

  /** Runs the work of a key's current hold, so that it gets `ERR_DEADLOCK` if it waits for that key. */
  runAsHolder(key: string, work: () => void): void {
    const holder = this.server.queue.holderOf(key)
    if (typeof holder === 'object') withChain(work, true)([holder])
    else work()
  }

  /** Installs or saves a key's state. If the key is in use, that work does so. */
  async #touch(key: string): Promise<void> {
    if (this.server.queue.holderOf(key) !== undefined || !this.server.serves(key)) return
    const { counters } = this.context
    const { served } = counters
    const admission = this.server.admit(key, {})
    counters.served = served
    const hold = await admission
    if (typeof hold === 'object' && 'release' in hold) await (await this.#begin(key, hold)).release()
  }

  onLoss(members: readonly string[]): void {
    const { counters, settings, ownership, warn } = this.context
    // When all members stop, each reports the keys that it has.
    if (this.#phase !== 'open' && ownership.placement.candidates.length === 0) return
    const cause = settings.requireQuorum ? 'are gone' : 'are gone or unreachable'
    const names = escapeForTerminal(members.slice(0, 5).join(', '))
    counters.losses++
    warn('ERR_KEYS_LOST', `the keys that only ${names} had are now empty, because those members ${cause}`)
    this.dispatch('loss', { members })
  }

  #onDoubtResolved(): void {
    for (const key of this.#sender.outgoing.keys()) this.#sender.enqueue(key)
    this.onProgress()
  }

  async move(key: string, member: string | { readonly name: string }, options: RequestOptions = {}): Promise<void> {
    this.#assertRunning()
    const shard = shardOf(checkString('a key', key))
    const name: unknown = typeof member === 'object' ? Reflect.get(member ?? {}, 'name') : member
    const { signal, timeoutMs } = checkLimits(options, DEFAULT_TIMEOUT_MS)
    if (typeof name !== 'string') throw badOption('the second argument of move() must be a member or its name')
    await this.#askToClaim(name, [shard], false, { timeoutMs, ...(signal && { signal }) })
  }

  setWeight(weight: number): void {
    this.#assertRunning()
    this.#weight = checkValue('weight', weight, RING_RULES.weight)
    this.updateWeight()
  }

  async drain(options: RequestOptions = {}): Promise<{ unconfirmed: string[] }> {
    const unconfirmed = await this.handOver(checkLimits(options, this.closeTimeoutMs))
    if (this.scanFailure === undefined) return { unconfirmed }
    throw new HearsayError('ERR_TIMEOUT', `ring "${this.name}": ${this.scanFailure}`)
  }

  /** Ends a handover for good. Saves the shards if no member is left to take them, and otherwise reports the `keys`. */
  async conclude(keys: readonly string[], limits: WaitOptions): Promise<UnconfirmedState[]> {
    const { backups, context } = this
    const hasNoOwner = (): boolean => context.ownership.placement.candidates.length === 0
    if (backups === undefined || context.settings.service?.archive === undefined) return this.#unconfirmed(keys)
    if (this.#saving === undefined && !this.#isStopped && hasNoOwner()) {
      const isAgreed = (): boolean => backups.replication.isOwnerless || !hasNoOwner()
      await this.#waiters.wait(isAgreed, { ...limits, timeoutMs: ANNOUNCE_MS }).catch(() => {})
      if (!hasNoOwner() && !this.#saving) return this.conclude(await this.handOver(limits), limits)
      if (!this.#isStopped) this.#owner.track((this.#saving ??= this.#save(backups)))
    }
    return this.#saving ?? this.#unconfirmed(keys)
  }

  async #save(backups: Backups): Promise<UnconfirmedState[]> {
    const { settings } = this.context
    try {
      await backups.save()
      return []
    } catch (error) {
      const message = `${settings.subject} could not be saved: ${errorMessage(error)}`
      const { kind, name } = settings.service?.report ?? { kind: 'ring', name: this.name }
      return [{ kind, name, reason: 'disk', isOnDisk: false, message }]
    } finally {
      this.stop()
    }
  }

  /** Reports the keys that {@link handOver} could not transfer, and those whose work it has cut off. */
  #unconfirmed(keys: readonly string[]): UnconfirmedState[] {
    const cutOff = [...this.#cutOff]
    if (keys.length + cutOff.length === 0 && this.scanFailure === undefined) return []
    if (this.reportAs !== undefined) return [this.reportAs]
    const { service, subject } = this.context.settings
    const example = ([key = '']: readonly string[]): string => (service === undefined ? `, such as "${key}"` : '')
    const reason =
      this.context.ownership.placement.candidates.length === 0 && (keys.length > 0 || cutOff.length === 0)
        ? 'no-peer'
        : 'timeout'
    const cause = reason === 'no-peer' ? 'no other member owns keys' : 'the time ran out'
    const problems = [
      this.scanFailure ??
        (keys.length > 0 && `it could not hand over ${keys.length} key(s)${example(keys)}, because ${cause}`),
      cutOff.length > 0 &&
        `it cut off the work on ${cutOff.length} key(s)${example(cutOff)}, which did not finish in time`,
    ]
    const { kind, name } = service?.report ?? { kind: 'ring', name: this.name }
    const message = `${subject}: ${problems.filter(Boolean).join('; ')}`
    return [{ kind, name, reason, isOnDisk: false, keys: [...new Set([...keys, ...cutOff])], message }]
  }

  /** Like `ready()`, but does not wait for this node's vote. Resolves to false on a timeout. */
  async untilServing(timeoutMs: number): Promise<boolean> {
    return (await this.#waiters.wait(() => this.#isReady(), { timeoutMs })) === true
  }

  protected override readyCheck(): ReadyCheck {
    return {
      catchUp: (signal) => this.#waiters.wait(() => this.#isReady() && this.#owner.hasVote(), { signal }),
      describeWait: () => this.describeWait(),
    }
  }

  protected override async release(options: LeaveOptions): Promise<UnconfirmedState[]> {
    if (this.#isStopped) return []
    const unconfirmed = this.#unconfirmed(await this.handOver(options, 'closing'))
    this.stop()
    return unconfirmed
  }

  protected override closedError(): HearsayError {
    return new HearsayError('ERR_CLOSED', `${this.context.settings.subject} is closed`)
  }

  protected override get closeTimeoutMs(): number {
    return Math.max(DEFAULT_LEAVE_TIMEOUT_MS, this.context.settings.handoffTimeoutMs)
  }

  /** Hands this node's keys over to other members. Resolves with the keys that could not be moved within `limits`. */
  async handOver(limits: WaitOptions, phase: 'draining' | 'closing' = 'draining'): Promise<string[]> {
    const { ownership, counters, run } = this.context
    const hasNoOwner = (): boolean => ownership.isReady && ownership.placement.candidates.length === 0
    const isHandedOver = (): boolean =>
      this.#scanned === ownership.placement && this.#sender.outgoing.size === 0 && this.#isSettled
    const isDone = (): boolean =>
      isHandedOver() || (this.#scanned === ownership.placement && hasNoOwner() && !this.#sender.isBusy)
    const deadline = this.context.host.now() + (limits.timeoutMs ?? Infinity)
    const wasLeaving = this.#phase !== 'open'
    if (!wasLeaving || this.#phase === 'draining') this.#phase = phase
    this.updateWeight()
    if (ownership.isLarge && !wasLeaving) run(() => ownership.refresh())
    this.flush()
    try {
      if ((await this.#waiters.wait(isDone, limits)) && !wasLeaving && (counters.served > 0 || ownership.isLarge))
        await this.#waiters.wait(() => ownership.isReady, { signal: limits.signal, timeoutMs: ANNOUNCE_MS })
      const timeoutMs = Math.min(ownership.expectsOwnerMs, deadline - this.context.host.now())
      if (timeoutMs > 0 && !isHandedOver() && (await this.#waiters.wait(() => !hasNoOwner(), { ...limits, timeoutMs })))
        return await this.handOver({ ...limits, timeoutMs: Math.max(0, deadline - this.context.host.now()) }, phase)
    } catch {
      // aborted or closed: the result says what remains
    }
    while (this.#scan !== undefined && !this.#isStopped) this.flush()
    const keys = new Set(this.#sender.outgoing.keys())
    const now = this.context.host.elapsed()
    for (const { copy } of this.#isSettled ? [] : (this.backups?.table ?? []))
      for (const [key, { isTombstone, expiresAt }] of copy.entries)
        if (!isTombstone && expiresAt > now && keys.size < MAX_REPORTED_KEYS) keys.add(key)
    return [...keys]
  }

  /** Resolves after the next change of the ownership, or after a delay. */
  nextChange(options: WaitOptions): Promise<void> {
    return this.#waiters.next(options)
  }

  /** Ends the ring without a handoff. */
  stop(): void {
    if (this.#isStopped) return
    this.#phase = 'stopped'
    const error = this.closedError()
    this.#waiters.close(error)
    this.server.waiters.close(error)
    this.server.queue.rejectAll(error)
    this.#sender.close()
    this.backups?.close()
    this.standIns?.close()
    this.#holds.abortAll(error)
    this.balancer?.close()
    this.#owner.onClose()
    this.onStopped?.()
    void this.close()
  }

  updateWeight(): void {
    const { ownership, run, hasQuorum } = this.context
    this.#hadQuorum ||= hasQuorum()
    this.#isOnProbation &&= this.#mustWaitForVote()
    if (!this.#isStopped)
      run(() =>
        ownership.setWeight(
          this.#owner.isEligible() && this.#phase === 'open' && !this.#isOnProbation ? this.#weight : 0,
        ),
      )
    this.#waiters.notify() // the quorum may have changed
  }

  /**
   * A new member takes copies only once it has lasted long enough to get its vote, unless it is the only owner. The others wait
   * for the lease of a holder that has crashed, so a crash loop would otherwise stop all writes.
   */
  #mustWaitForVote(): boolean {
    const { isConfirmed, placement } = this.context.ownership
    return this.backups !== undefined && !this.#owner.hasVote() && (!isConfirmed || placement.candidates.length > 0)
  }

  /** Handles a change of the node's lease. */
  onLease(): void {
    const { settings, ownership, run } = this.context
    if (!settings.requireQuorum || !run(() => ownership.onLease())) return
    this.#sender.loans.endAll()
    this.#holds.abortAll(leaseLost(this.name))
  }

  /** Describes the members that move their state in the other way, unless this node only sends requests. */
  describeMismatch(): string | undefined {
    const names = escapeForTerminal(this.context.ownership.mismatched.slice(0, 5).join(', '))
    if (names === '' || (this.#weight === 0 && this.backups === undefined)) return undefined
    const difference = this.backups === undefined ? `on ${names}, but not here` : `here, but not on ${names}`
    return `it has backups ${difference}; to turn backups on or off, give the ring a new name`
  }

  /** Describes why this node cannot serve all of its keys yet. */
  describeWait(): string {
    const { ownership, describeIncompatible } = this.context
    const waits = ownership.awaited.slice(0, 3).map(({ peer, shards }) => {
      const problem = shards === 0 ? 'has not confirmed a change' : `has not handed over ${shards} shard(s)`
      return `${this.#owner.nameOf(peer)} ${problem}`
    })
    if (this.#lacksMajority()) waits.push(NO_MAJORITY)
    else if (!this.#owner.hasVote()) waits.push('this node has no vote yet')
    else if (ownership.isReady && !this.#isSettled) waits.push('the members are still copying keys')
    return (
      describeIncompatible() ??
      (waits.join(', ') || 'the node has not joined its cluster, or has not heard from every member that may hold keys')
    )
  }

  /** Handles a call of `METHODS.claim`. Returns whether this node accepts the shards. */
  async onClaim(reader: ByteReader, { signal }: WaitOptions): Promise<boolean> {
    const isOffer = reader.byte('the kind of move') === 1
    const length = reader.integer('the number of shards', 1, MAX_CLAIMS)
    const shards = Array.from({ length }, () => reader.integer('a shard', 0, SHARD_COUNT - 1))
    if (isOffer) return this.balancer?.accept(shards) ?? false
    return this.#claim(shards, { signal }).catch(() => false)
  }

  async #claim(shards: readonly number[], options: WaitOptions): Promise<boolean> {
    const { ownership, run } = this.context
    for (const shard of shards) this.balancer?.pin(shard)
    if (!run(() => ownership.claim(shards))) return false
    // A member that has not seen this claim could not outrank it in a later move.
    const isSettled = (): boolean => ownership.isConfirmed || ownership.self.weight === 0
    if ((await this.#waiters.wait(isSettled, options)) === true) return true
    throw new HearsayError('ERR_TIMEOUT', `ring "${this.name}": not every member has confirmed the move in time`)
  }

  /** Resumes any work that was waiting for an ownership change. */
  onProgress(): void {
    const { ownership, run } = this.context
    const { generation = 0 } = this.backups ?? {}
    const mayBeReplaced = generation !== this.#generation && !this.requiresQuorum // or else the lease has ended
    this.#generation = generation
    if (mayBeReplaced)
      this.#holds.abortAll(
        new HearsayError('ERR_MEMBER_LOST', `the owner in ring "${this.name}" was away during this work`),
      )
    const wasRefused = this.#isRefused
    this.#isRefused = ownership.isRefused
    if (this.#isRefused !== wasRefused || (this.#isOnProbation && !this.#mustWaitForVote())) this.updateWeight()
    if ((this.backups?.replication.change.held.length ?? 0) > 0) run(() => this.backups?.replication.onProgress())
    this.standIns?.onProgress()
    this.#owner.updateLease()
    this.server.waiters.notify()
    this.#waiters.notify()
    if (this.#sender.outgoing.size === 0) this.#logHandoff('keysSent', 'keys handed over')
    if (ownership.isReady) this.#logHandoff('keysReceived', 'keys taken over')
    if (!this.#isReadyDue || !this.#isReady() || this.#scanned !== ownership.placement || this.#isStopped) return
    this.#isReadyDue = false
    this.dispatch('ready')
  }

  #logHandoff(counter: 'keysSent' | 'keysReceived', message: string): void {
    const keys = this.context.counters[counter] - this.#logged[counter]
    this.#logged[counter] += keys
    if (keys > 0) this.context.log({ keys }, message)
  }

  /** Starts handing over the keys that have a new owner. Then tells the peers which shards this node still holds. */
  flush(): void {
    const { ownership, run, warn } = this.context
    const { placement } = ownership
    const previous = this.#scanned
    if (this.#isStopped) return
    try {
      if (placement !== previous && this.#scan?.placement !== placement)
        this.#scan = { placement, steps: this.#sender.scan() }
      if (this.#scan?.steps.next().done === false) return run(() => ownership.scheduleFlush(0))
      this.#scan = this.scanFailure = undefined
    } catch (error) {
      this.#scan = undefined
      this.scanFailure = `its state could not be handed over, because keys() failed: ${errorMessage(error)}`
      warn('ERR_HANDOFF_FAILED', `cannot list the keys to hand over, and will try again: ${errorMessage(error)}`)
      return run(() => ownership.scheduleFlush(SCAN_RETRY_MS))
    }
    this.#scanned = placement
    run(() => ownership.flush(this.#sender.shards))
    if (placement === previous) return
    const before = previous.candidates
    const after = placement.candidates
    if (before.length !== after.length || before.some((owner, i) => owner !== after[i])) {
      const previousOwner = (key: string): string | undefined => previous.owner(shardOf(key))?.name
      this.#isReadyDue = true
      if (this.listenerCount('change') > 0) this.dispatch('change', { members: this.members(), previousOwner })
    }
    this.onProgress()
  }

  stats(): RingStats {
    const { ownership, counters } = this.context
    const { name, server, backups } = this
    const owners = ownership.placement.candidates.length
    const keysToSend = this.#sender.outgoing.size
    const waiting = server.waiters.size + server.queue.waiting
    const copies = backups?.stats() ?? { backups: 0, keys: 0, backupKeys: 0, keysWithoutBackup: 0, bytes: 0 }
    return { name, owners, weight: ownership.self.weight, waiting, keysToSend, ...counters, ...copies }
  }

  checkInvariants(): void {
    const { ownership } = this.context
    ownership.checkInvariants()
    this.#sender.checkInvariants(this.#scanned === ownership.placement)
    this.backups?.replication.checkInvariants()
  }

  get #isStopped(): boolean {
    return this.#phase === 'stopped'
  }

  /** Whether all shards have their backups. A ring without owners has none, so its copies are not settled. */
  get #isSettled(): boolean {
    return this.backups?.isSettled !== false
  }

  #isReady(): boolean {
    const { ownership, hasQuorum, describeIncompatible } = this.context
    const hasKeys =
      !this.#isOnProbation && !this.#sender.isSendingOwnKey && this.standIns?.isInDoubt !== true && this.#isSettled
    return ownership.isReady && hasKeys && hasQuorum() && describeIncompatible() === undefined
  }

  #lacksMajority(): boolean {
    const { ownership, hasQuorum } = this.context
    return !hasQuorum() || (ownership.term === 0 && ownership.self.weight > 0)
  }

  /** Schedules a status update after a handoff has made progress. The delay grows with the number of remaining keys. */
  onHandoffProgress(): void {
    const { host, ownership, run } = this.context
    if (this.#isProgressDue) return
    this.#isProgressDue = true
    host.afterCallback(() => {
      this.#isProgressDue = false
      if (this.#isStopped) return
      run(() => ownership.scheduleFlush(Math.min(this.#sender.outgoing.size / 100, 200)))
      this.onProgress()
    })
  }

  async #askToClaim(
    member: string,
    shards: readonly number[],
    isOffer: boolean,
    options: RequestOptions,
  ): Promise<void> {
    const isOwner = (): boolean => this.context.ownership.placement.candidates.some(({ name }) => name === member)
    const writer = writerFor(this.name)
    writer.byte(Number(isOffer))
    writer.integer(shards.length)
    for (const shard of shards) writer.integer(shard)
    // This node claims at once. After a call to itself, it would outbid a claim that has arrived in the meantime.
    const ask = async (): Promise<boolean> =>
      member === this.context.ownership.self.name && !isOffer
        ? this.#claim(shards, options)
        : (await this.context.call(member, METHODS.claim, writer.toBytes(), options))[0] === 1
    if (isOwner() && (await ask())) return
    if (isOwner())
      throw new HearsayError(
        'ERR_BUSY',
        `${member} accepts no more moved keys in ring "${this.name}", or is leaving it`,
      )
    throw new HearsayError('ERR_NO_SUCH_MEMBER', `"${member}" owns no keys in ring "${this.name}": see ring.members()`)
  }

  #memberOf(owner: Candidate | undefined): Member {
    const member = owner && this.context.node.member(owner.name)
    if (member === undefined) throw emptyRing(this.context)
    return member
  }

  #assertRunning(): void {
    if (this.#isStopped) throw this.closedError()
  }
}

function checkLimits(options: RequestOptions, defaultTimeoutMs: number): WaitOptions & { readonly timeoutMs: number } {
  checkOptions(options, WAIT_RULES)
  return { signal: options.signal, timeoutMs: options.timeoutMs ?? defaultTimeoutMs }
}
