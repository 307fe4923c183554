import {
  badOption,
  type ByteReader,
  checkOptions,
  checkString,
  checkValue,
  errorMessage,
  HearsayError,
  integers,
  listNames,
  printBriefly,
  WAIT_RULES,
} from 'hearsay-common'
import type { WaitOptions } from 'hearsay-common/io'
import { type Candidate, MAX_CLAIMS, Placement, SHARD_COUNT, shardOf } from '../../core/placement.ts'
import type { Member } from '../../node/api.ts'
import type { BaseNode } from '../../node/base-node.ts'
import { lifecycleOf, type UnconfirmedState } from '../../node/leave.ts'
import { type Context, log } from '../../plugin-api/context.ts'
import type { Finding } from '../../transport/ports.ts'
import type { RequestOptions } from '../rpc/index.ts'
import type { KeyHold, Ring, RingEvents, RingMember, RingRequestOptions, RingStats } from './api.ts'
import { Balancer } from './balancer.ts'
import { BaseRing } from './base-ring.ts'
import { currentChain, withChain } from './call-chain.ts'
import { DEFAULT_TIMEOUT_MS, emptyRing, RingClient } from './client.ts'
import type { RingContext } from './context.ts'
import { HookRunner } from './handoff.ts'
import { HandoffReceiver } from './handoff-receiver.ts'
import { HandoffSender } from './handoff-sender.ts'
import { type Hold, Holds } from './holds.ts'
import { KeyStates } from './key-states.ts'
import { RING_RULES } from './options.ts'
import { leaseLost, RingServer, type Run } from './server.ts'
import { StandIns } from './stand-ins.ts'
import { checkKey, METHODS, writerFor } from './wire.ts'

/** The delay before a `state` hook that has failed is called again. */
const RETRY_MS = 500
/** A hold needs no I/O, so a loop of them would keep timers and sockets from ever running. */
const HOLDS_PER_TURN = 256

/**
 * A ring that runs the application's code on each key's owner, and hands the key's state over when it moves. Methods
 * that are not part of {@link Ring} are for the plugin's use only.
 */
export class OpenRing extends BaseRing<RingEvents, RingContext> implements Ring {
  readonly server: RingServer
  readonly receiver: HandoffReceiver
  readonly client: RingClient
  readonly balancer: Balancer | undefined
  readonly standIns: StandIns | undefined
  /**
   * Overrides how a failed handover is reported. A feature built on a ring, such as a singleton, sets this so that the
   * report names the feature instead of the ring.
   */
  reportAs: UnconfirmedState | undefined
  readonly #sender: HandoffSender
  readonly #states: KeyStates | undefined
  /** The shard placement as of the last completed handoff scan. */
  #scanned = new Placement<Candidate>([])
  /**
   * The scan in progress, which looks for keys to hand over. This node sends no status to its peers until the scan has
   * ended.
   */
  #scan: { readonly placement: Placement; readonly steps: Iterator<void> } | undefined
  /** The values of the handoff counters when they were last logged. */
  readonly #logged = { keysSent: 0, keysReceived: 0 }
  /** The error message of the last call to the `keys` hook. Undefined if that call did not throw. */
  #scanFailure: string | undefined
  #acquired = 0
  #isReadyDue = true
  #isProgressDue = false
  /** The keys whose work was evicted after the ring began to close, or the node to stop. */
  readonly #cutOff = new Set<string>()

  constructor(plugin: Context, base: Omit<RingContext, 'hooks' | 'holds'>, signal: AbortSignal | undefined) {
    const { host, node, settings, sendLoad } = base
    const { balance, state, handoffTimeoutMs } = settings
    const hooks = new HookRunner(host, handoffTimeoutMs, () => this.#onHandoffProgress())
    const holds = new Holds({
      now: () => host.now(),
      onFree: (key) => this.#sender.enqueue(key),
      onCutOffEnded: (key) => this.#resume(key),
    })
    const context = { ...base, hooks, holds }
    super(plugin, context, signal)
    const lifecycle = lifecycleOf(node)
    const states = state && new KeyStates(context, state)
    const standIns = states && new StandIns(context, states, () => this.#onDoubtResolved())
    const sender = new HandoffSender(context, {
      states,
      onProgress: () => this.#onHandoffProgress(),
      isInDoubt: (shard) => standIns?.doubts(shard) === true,
      delayMs: () => (this.reportAs === undefined ? lifecycle.handlerTimeMs?.() : undefined), // a singleton has its own limit
      onEvicted: (key) => (this.phase === 'closing' || lifecycle.isStopping) && this.#cutOff.add(key),
    })
    const onServe = (shard: number): void => {
      this.balancer?.count(shard)
      standIns?.onServed(shard)
    }
    this.standIns = standIns
    this.#states = states
    this.#sender = sender
    this.client = new RingClient(context, this.waiters, () => this.isCutOff)
    this.receiver = new HandoffReceiver(context, sender, states, (key) => standIns?.onReceived(key))
    this.server = new RingServer(context, { sender, states, standIns, onServe })
    this.balancer =
      balance &&
      new Balancer(context, balance, {
        sendLoad,
        offer: (member, shards) => this.#askToClaim(member, shards, true, { timeoutMs: balance.intervalMs }),
      })
    printBriefly(this)
  }

  /** The node that has opened the ring. */
  get node(): BaseNode {
    return this.context.node
  }

  override get isBusy(): boolean {
    return this.context.holds.size > 0
  }

  /**
   * Whether any running work could still change the application's state. This can be true after the ring has closed.
   */
  get mayWrite(): boolean {
    const { holds, hooks } = this.context
    return this.#states !== undefined && (holds.running.length > 0 || hooks.isBusy)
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
    if (!this.server.serves(checkString('a key', key)) || this.isStopped) return false
    this.standIns?.onServed(shardOf(key))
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
    const isKnown = await this.waiters.wait(() => hasOwners() || ownership.isReady, { signal, timeoutMs })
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
  async #begin(key: string, hold: Hold, run: Run): Promise<KeyHold> {
    const controller = new AbortController()
    hold.onCutOff = (error) => controller.abort(error)
    try {
      const commit = await this.#states?.begin(key)
      let releasing: Promise<void> | undefined
      this.server.startRun(run, hold)
      const release = async (): Promise<void> => {
        this.server.endRun(run)
        try {
          const checking = commit?.()
          if (checking !== undefined) await checking
        } finally {
          hold.release()
        }
      }
      if (++this.#acquired % HOLDS_PER_TURN === 0)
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

  /** Allows new work on a key again, once the aborted work on that key has finished running. */
  #resume(key: string): void {
    const { host, holds, hooks, warn } = this.context
    const states = this.#states
    const retry = (): unknown => this.isStopped || host.schedule(RETRY_MS, () => this.#resume(key))
    this.#onHandoffProgress()
    if (states?.isDeferred(key) !== true || holds.isCutOff(key)) return
    if (this.#sender.isSending(key) || hooks.isWriting(key)) return void retry()
    hooks
      .write(key, () => states.restore(key), holds.add(key, false).release)
      .catch((error: unknown) => {
        warn(
          'ERR_HANDOFF_FAILED',
          `cannot install the state of key "${key}", and will try again: ${errorMessage(error)}`,
        )
        retry()
      })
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
    this.weight = checkValue('weight', weight, RING_RULES.weight)
    this.updateWeight()
  }

  async drain(options: RequestOptions = {}): Promise<{ unconfirmed: string[] }> {
    const unconfirmed = await this.handOver(checkLimits(options, this.closeTimeoutMs))
    if (this.#scanFailure === undefined) return { unconfirmed }
    throw new HearsayError('ERR_TIMEOUT', `ring "${this.name}": ${this.#scanFailure}`)
  }

  /** Reports the keys that a handover could not transfer, and those whose work it has cut off. */
  override conclude(keys: readonly string[]): UnconfirmedState[] {
    const cutOff = [...this.#cutOff]
    if (keys.length + cutOff.length === 0 && this.#scanFailure === undefined) return []
    if (this.reportAs !== undefined) return [this.reportAs]
    const report = this.reportKeys(keys, `, such as "${keys[0]}"`)
    const { subject } = this.context.settings
    const late = `it cut off the work on ${cutOff.length} key(s), such as "${cutOff[0]}", which did not finish in time`
    const message = this.#scanFailure === undefined ? report.message : `${subject}: ${this.#scanFailure}`
    if (cutOff.length === 0) return [{ ...report, message }]
    if (keys.length === 0 && this.#scanFailure === undefined)
      return [{ ...report, reason: 'timeout', keys: cutOff, message: `${subject}: ${late}` }]
    return [{ ...report, keys: [...new Set([...keys, ...cutOff])], message: `${message}; ${late}` }]
  }

  /** Like `ready()`, but does not wait for this node's vote. Resolves to false on a timeout. */
  async untilServing(timeoutMs: number): Promise<boolean> {
    return (await this.waiters.wait(() => this.isServing, { timeoutMs })) === true
  }

  protected override get hasKeys(): boolean {
    return !this.#sender.isSendingOwnKey && this.standIns?.isInDoubt !== true
  }

  protected override get isHandedOver(): boolean {
    return this.#isScanned && this.#sender.outgoing.size === 0
  }

  protected override get isHandingOver(): boolean {
    return !this.#isScanned || this.#sender.isBusy
  }

  protected override remainingKeys(): string[] {
    while (this.#scan !== undefined && !this.isStopped) this.flush()
    return [...this.#sender.outgoing.keys()]
  }

  protected override onStop(): void {
    const error = this.closedError()
    this.server.waiters.close(error)
    this.server.queue.rejectAll(error)
    this.#sender.close()
    this.standIns?.close()
    this.context.holds.cutOffAll(error)
    this.balancer?.close()
  }

  override onLease(): boolean {
    if (!super.onLease()) return false
    this.#sender.loans.endAll()
    this.context.holds.cutOffAll(leaseLost(this.name))
    return true
  }

  override findings(): Finding[] {
    const { subject, handoffTimeoutMs } = this.context.settings
    const stuck = this.server.findStuck().map((key) => `"${key}"`)
    if (stuck.length === 0) return super.findings()
    const message = `${subject}: a handler or hold has blocked ${listNames(stuck)} on this node for over ${handoffTimeoutMs} ms`
    const advice =
      'give its waits a timeout, end it when its signal aborts, and release every hold; a restart frees the key'
    return [...super.findings(), { code: 'ERR_BUSY', message, advice }]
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
    if ((await this.waiters.wait(isSettled, options)) === true) return true
    throw new HearsayError('ERR_TIMEOUT', `ring "${this.name}": not every member has confirmed the move in time`)
  }

  override onProgress(): void {
    const { ownership } = this.context
    this.standIns?.onProgress()
    this.server.waiters.notify()
    super.onProgress()
    if (this.#sender.outgoing.size === 0) this.#logHandoff('keysSent', 'keys handed over')
    if (ownership.isReady) this.#logHandoff('keysReceived', 'keys taken over')
    if (!this.#isReadyDue || !this.isServing || !this.#isScanned || this.isStopped) return
    this.#isReadyDue = false
    this.dispatch('ready')
  }

  #logHandoff(counter: 'keysSent' | 'keysReceived', message: string): void {
    const keys = this.context.counters[counter] - this.#logged[counter]
    this.#logged[counter] += keys
    if (keys > 0) log(this.plugin, { ring: this.name, keys }, message)
  }

  /** Starts handing over the keys that have a new owner. Then tells the peers which shards this node still holds. */
  override flush(): void {
    const { ownership, run, warn } = this.context
    const { placement } = ownership
    const previous = this.#scanned
    if (this.isStopped) return
    try {
      if (placement !== previous && this.#scan?.placement !== placement)
        this.#scan = { placement, steps: this.#sender.scan() }
      if (this.#scan?.steps.next().done === false) return run(() => ownership.scheduleFlush(0))
      this.#scan = this.#scanFailure = undefined
    } catch (error) {
      this.#scan = undefined
      this.#scanFailure = `its state could not be handed over, because keys() failed: ${errorMessage(error)}`
      warn('ERR_HANDOFF_FAILED', `cannot list the keys to hand over, and will try again: ${errorMessage(error)}`)
      return run(() => ownership.scheduleFlush(RETRY_MS))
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

  override stats(): RingStats {
    const waiting = this.server.waiters.size + this.server.queue.waiting
    return { ...super.stats(), waiting, keysToSend: this.#sender.outgoing.size }
  }

  override checkInvariants(): void {
    super.checkInvariants()
    this.#sender.checkInvariants(this.#isScanned)
  }

  get #isScanned(): boolean {
    return this.#scanned === this.context.ownership.placement
  }

  /** Schedules a status update after a handoff has made progress. The delay grows with the number of remaining keys. */
  #onHandoffProgress(): void {
    const { host, ownership, run } = this.context
    if (this.#isProgressDue) return
    this.#isProgressDue = true
    host.afterCallback(() => {
      this.#isProgressDue = false
      if (this.isStopped) return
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
    if (this.isStopped) throw this.closedError()
  }
}

function checkLimits(options: RequestOptions, defaultTimeoutMs: number): WaitOptions & { readonly timeoutMs: number } {
  checkOptions(options, WAIT_RULES)
  return { signal: options.signal, timeoutMs: options.timeoutMs ?? defaultTimeoutMs }
}
