import { copyString, HearsayError, randomUint48 } from 'hearsay-common'
import { Waiters, type WaitOptions } from 'hearsay-common/io'
import { packTraceContext, type TraceContext } from '../../core/trace-context.ts'
import { DEFAULT_TIMEOUT_MS, emptyRing, NOT_JOINED, REQUESTS } from '../ring/index.ts'
import type { RequestOptions } from '../rpc/index.ts'
import { isAnnounced } from './announced-writes.ts'
import type { Attempt, Connections, Ticket, Timer } from './connections.ts'
import type { Holder } from './holder.ts'
import type { MapService } from './map-service.ts'
import type { Reply } from './protocol/requests.ts'
import { type Pieces, Rope } from './protocol/rope.ts'
import { RESULT_MS } from './protocol/change.ts'
import { MAX_COPIED_BYTES } from './protocol/entry.ts'
import { shardOf } from './protocol/shards.ts'
import {
  type Batch,
  isLazy,
  isPeek,
  isRead,
  MAX_BATCH,
  NOTHING,
  OPERATIONS,
  type Operation,
  RETRY,
  readOutcomes,
  STATUSES,
  writeBatch,
} from './wire.ts'

/**
 * The longest timeout of an operation. It is limited because retries must end before the key's owner forgets the result
 * of the first attempt.
 */
export const MAX_TIMEOUT_MS: number = RESULT_MS / 2
/** A member that has not answered for this long is slow. */
export const SLOW_MS = 150
/** How long a call waits for its key to move to a new owner, before the call's fallback runs. */
export const MOVING_MS = 1000
/**
 * A new node may wait for a grace period before it starts a cluster. For this much longer, the node still counts as
 * starting. After that, a node without a cluster counts as cut off, and operations with `failsFast` fail at
 * once.
 */
const STARTING_MS = 3000
const BACKOFF_MS = { min: 2, max: 500 } as const
/** The most operations that may be queued behind an earlier operation on the same key: per key, and in total. */
const MAX_QUEUED = { perKey: 50_000, total: 250_000 } as const
/**
 * After this many local operations, the client yields to the event loop. Local operations need no I/O, so a loop of
 * them would otherwise starve timers and sockets.
 */
const LOCAL_PER_TURN = 256
const NONE: readonly never[] = []

/** How an operation waits. */
export interface CallOptions extends RequestOptions {
  /** Whether the operation fails at once if this node knows that it is cut off from the cluster. */
  readonly failsFast?: boolean
  /** Whether the operation neither waits for this node's other operations on the same key, nor makes them wait. */
  readonly isUnordered?: boolean
  /** `run` is called once if the key's owner has been silent for `afterMs`. That does not cancel the operation. */
  readonly fallback?: { readonly afterMs: number; run(): void }
}

/** One operation of the application. */
class Call {
  readonly key: string
  readonly operation: Operation
  readonly options: CallOptions
  readonly trace: TraceContext | undefined
  readonly promise: Promise<Uint8Array>
  readonly startedAt: number
  resolve!: (response: Uint8Array) => void
  reject!: (error: Error) => void
  fallback: CallOptions['fallback']
  /** The key's queue, if this call had to wait for an earlier call. The call stays in the queue until it ends. */
  queue: Set<Call> | undefined
  request: Request | undefined
  timer: Timer | undefined
  onAbort: (() => void) | undefined
  hasEnded = false

  constructor(key: string, operation: Operation, options: CallOptions, trace: TraceContext | undefined, now: number) {
    this.key = isRead(operation) ? key : copyString(key) // this node may store it
    this.operation = operation
    this.options = options
    this.trace = trace
    this.startedAt = now
    this.fallback = options.fallback
    this.promise = new Promise((resolve, reject) => {
      this.resolve = resolve
      this.reject = reject
    })
  }
}

/** A batch of calls on one key. The calls take effect together, and only once even if the request is retried. */
class Request implements Batch {
  readonly key: string
  readonly shard: number
  /** The calls, grouped by the operation that answers them. Consecutive reads share one operation. */
  readonly groups: readonly (readonly Call[])[]
  readonly operations: readonly Operation[]
  slot = 0
  sequence = 0
  isRetry = false
  /** When a write was first sent, by the clock that also advances during a pause. */
  sentAt = 0
  /** The number of calls that have not ended. */
  calls = 0
  queue: Set<Call> | undefined
  /** The attempts in flight, one per member. Only a read is sent to several members at once. */
  attempts: readonly (Attempt & { readonly member: string; ticket: Ticket })[] = NONE
  /** The members that have declined or failed to serve the request since the last backoff. */
  refusals: readonly string[] = NONE
  backoffMs: number = BACKOFF_MS.min
  timer: Timer | undefined
  hasEnded = false

  constructor(groups: readonly (readonly Call[])[], queue: Set<Call> | undefined) {
    this.groups = groups
    this.operations = groups.map((group) => (group[0] as Call).operation)
    this.key = this.first.key
    this.shard = shardOf(this.key)
    this.queue = queue
    for (const group of groups) {
      this.calls += group.length
      for (const call of group) call.request = this
    }
  }

  get first(): Call {
    return this.groups[0]?.[0] as Call
  }
}

/**
 * Sends a map's operations to the holders of their keys.
 *
 * Each key has one request in flight. Operations that arrive meanwhile form the next request, so a retry cannot reorder
 * them.
 *
 * If a key is moving to a new owner, a member refuses the request at once, and the client retries. A missing reply
 * therefore means a slow member, and not a slow move.
 */
export class MapClient {
  readonly #holder: Holder
  readonly #service: MapService
  readonly #connections: Connections
  readonly #byKey = new Map<string, Request>()
  readonly #requests = new Set<Request>()
  /** The requests that wait for their next attempt. */
  readonly #backingOff = new Set<Request>()
  readonly #freeIds: Pick<Batch, 'slot' | 'sequence'>[] = []
  readonly #waiters: Waiters
  /** Until this time, a node without a cluster counts as starting, and not as cut off. */
  readonly #startsUntil: number
  #queued = 0
  #local = 0
  #isWatching = false

  /** @param graceMs - How long the node may wait before it starts a cluster. */
  constructor(holder: Holder, service: MapService, connections: Connections, graceMs: number) {
    this.#holder = holder
    this.#service = service
    this.#connections = connections
    this.#waiters = new Waiters(holder.context.host)
    this.#startsUntil = holder.context.host.now() + graceMs + STARTING_MS
  }

  /**
   * Runs a read, and returns its response. The result is synchronous if this node can answer from its own
   * copy. A large value is then the second piece.
   */
  read(key: string, operation: Operation, options: CallOptions): Pieces | Promise<Uint8Array> {
    const response = ++this.#local < LOCAL_PER_TURN ? this.#readAtOnce(key, operation, options) : undefined
    return response ?? this.run(key, operation, options)
  }

  /** Starts all reads at once, so that later operations follow them. They yield to the event loop at most once. */
  async readMany(keys: readonly string[], operation: Operation, options: CallOptions): Promise<Pieces[]> {
    const responses: Pieces[] = []
    const running: Promise<unknown>[] = []
    for (const [i, key] of keys.entries()) {
      const response = this.#readAtOnce(key, operation, options)
      responses.push(response ?? NOTHING)
      if (response === undefined)
        running.push(this.run(key, operation, options).then((reply) => (responses[i] = reply)))
    }
    if ((this.#local += keys.length) >= LOCAL_PER_TURN) {
      this.#local = 0
      running.push(new Promise<void>((resolve) => this.#holder.context.host.defer(resolve)))
    }
    await Promise.all(running)
    return responses
  }

  #readAtOnce(key: string, operation: Operation, options: CallOptions): Pieces | undefined {
    const isPlain = options.signal === undefined && !REQUESTS.hasSubscribers
    const mayRead = isPlain && !this.#precedes(key, operation) && !this.#holder.isCutOff
    const response = mayRead ? this.#service.readAtOnce(key, operation) : undefined
    if (response !== undefined) this.#holder.context.counters.requests++
    return response
  }

  /** Runs an operation, and resolves with its response. A value in the operation must never change afterward. */
  run(key: string, operation: Operation, options: CallOptions): Promise<Uint8Array> {
    const { node, ownership, counters } = this.#holder.context
    counters.requests++
    if (REQUESTS.hasSubscribers)
      return REQUESTS.trace({ node, ring: ownership.ring, key: '' }, ({ traceContext }) =>
        this.#start(key, operation, options, traceContext),
      )
    return this.#start(key, operation, options)
  }

  /** Returns the error for an operation that fails fast, if this node knows that it is cut off. */
  checkReachable(): HearsayError | undefined {
    const { context } = this.#holder
    if (context.isRefusing()) return emptyRing(context)
    if (context.ownership.hasJoined || context.host.now() < this.#startsUntil) return undefined
    return this.#error('ERR_EMPTY_RING', NOT_JOINED)
  }

  /** Returns for how long a shard's owner has failed to answer, in milliseconds. */
  silentMs(shard: number): number {
    const owner = this.#holder.context.ownership.placement.owner(shard)
    return owner === undefined ? 0 : this.#connections.silentMs(owner.name)
  }

  /** Waits for the operations that have been started so far, awaited or not. Resolves with whether they have ended. */
  async flush(limits: WaitOptions): Promise<boolean> {
    const calls = Array.from(this.#requests, ({ groups, queue = [] }) => [...groups.flat(), ...queue]).flat()
    const haveEnded = (): boolean => {
      while (calls.at(-1)?.hasEnded === true) calls.pop()
      return calls.length === 0
    }
    return (await this.#waiters.wait(haveEnded, limits).catch(() => false)) === true
  }

  close(): void {
    const error = new HearsayError('ERR_CLOSED', `${this.#service.subject} is closed`)
    for (const { queue = [] } of this.#byKey.values()) for (const call of queue) this.#end(call, error)
    for (const request of this.#requests) this.#fail(request, error)
  }

  #start(key: string, operation: Operation, options: CallOptions, trace?: TraceContext): Promise<Uint8Array> {
    const call = new Call(key, operation, options, trace, this.#holder.context.host.now())
    const { signal } = options
    const current = options.isUnordered === true ? undefined : this.#precedes(key, operation)
    const refusal = options.failsFast === true ? this.checkReachable() : undefined
    if (refusal !== undefined || signal?.aborted === true) this.#end(call, refusal ?? aborted(signal))
    else if (current === undefined)
      this.#send(new Request([[call]], undefined), !isPeek(operation) && !options.isUnordered)
    else if ((current.queue?.size ?? 0) >= MAX_QUEUED.perKey || this.#queued >= MAX_QUEUED.total)
      this.#end(call, this.#error('ERR_BUSY', 'was refused, because too many operations are waiting: retry later'))
    else {
      call.queue = (current.queue ??= new Set()).add(call)
      this.#queued++
    }
    if (call.hasEnded) return call.promise
    if (isAnnounced(operation)) this.#announce(call, current)
    signal?.addEventListener('abort', (call.onAbort = () => this.#cancel(call, aborted(signal))))
    this.#review(call, call.startedAt)
    return call.promise
  }

  /**
   * Tells the holders that a write is on its way, unless they have just been sent the write itself.
   * @param ahead - The request behind which the call is queued. The next request takes over its slot.
   */
  #announce({ key, request }: Call, ahead: Request | undefined): void {
    const { context, shards } = this.#holder
    const sent = request ?? ahead
    if (sent === undefined || sent.sequence === 0) return
    const { shard, slot, sequence } = sent
    const batch = { slot, sequence: sequence + Number(request === undefined), operations: [], isRetry: false }
    const self = context.ownership.self.name
    const isAtOwner = request?.attempts[0]?.member === self // it has already sent the change to the backups
    for (const { name } of isAtOwner ? [] : (shards.view?.holdersOf(shard) ?? []))
      if (name === self) this.#service.announce(key, batch, self)
      else if (name !== request?.attempts[0]?.member)
        this.#connections.notify(name, this.#service.name, key, writeBatch(new Rope(), batch).toPieces())
  }

  /**
   * Returns the earlier request on the same key that an operation must wait for, if any. A `peek` does not wait for
   * renewals, because they do not change the value.
   */
  #precedes(key: string, operation: Operation): Request | undefined {
    const current = this.#byKey.get(key)
    if (current === undefined || !isPeek(operation) || !current.operations.every(isRenewal)) return current
    for (const call of current.queue ?? []) if (!isRenewal(call.operation)) return current
    return undefined
  }

  /** Checks whether a waiting call must time out, run its fallback, or try another holder. Schedules the next check. */
  #review(call: Call, now: number): void {
    const { operation, fallback, options } = call
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options
    const ageMs = now - call.startedAt
    let waitMs = timeoutMs - ageMs
    if (waitMs <= 0) return this.#cancel(call, this.#timeout(call, timeoutMs))
    if (fallback !== undefined) {
      const silentMs = this.silentMs(call.request?.shard ?? shardOf(call.key))
      // A process that has just started waits longer before it runs the fallback, which counts requests locally. The
      // reason is that the process knows no counts yet, so it would start every rate-limited client at zero.
      const movingMs = Math.max(Math.max(fallback.afterMs, MOVING_MS) - ageMs, this.#startsUntil - now)
      const leftMs = Math.min(fallback.afterMs - silentMs, movingMs)
      if (leftMs > 0) waitMs = Math.min(waitMs, leftMs)
      else {
        call.fallback = undefined
        fallback.run()
      }
    } else if (isRead(operation)) waitMs = Math.min(waitMs, this.#hurry(call))
    if (call.hasEnded) return
    call.timer = this.#connections.setTimer(waitMs, () => this.#review(call, this.#holder.context.host.now()), now)
  }

  /** Sends a read to another holder if the holders asked so far are slow. Returns the delay until the next check. */
  #hurry({ request }: Call): number {
    if (request === undefined) return SLOW_MS
    const leftMs = (): number =>
      request.attempts.reduce((max, { member }) => Math.max(max, SLOW_MS - this.#connections.silentMs(member)), 0)
    if (!request.hasEnded && request.timer === undefined && leftMs() === 0) this.#dispatch(request)
    return leftMs() || SLOW_MS
  }

  #send(request: Request, isOrdered: boolean): void {
    if (!isRead(request.first.operation)) {
      const id = this.#freeIds.pop()
      request.slot = id?.slot ?? randomUint48(() => this.#holder.context.host.random())
      request.sequence = (id?.sequence ?? 0) + 1
      request.sentAt = this.#holder.context.host.elapsed()
    }
    if (isOrdered) this.#byKey.set(request.key, request)
    this.#requests.add(request)
    this.#dispatch(request)
  }

  /** Fails the requests that are on their way, because this node has no quorum, and so will get no answer. */
  refuseAll(): void {
    for (const request of [...this.#requests]) {
      request.isRetry ||= request.sequence > 0 && request.attempts.length > 0
      if (!request.hasEnded) this.#fail(request, this.#definite(request, emptyRing(this.#holder.context)))
    }
  }

  /** Starts the next attempt, or waits if no member is left to ask. */
  #dispatch(request: Request): void {
    const { context, isCutOff } = this.#holder
    const { host, ownership, hasQuorum } = context
    // A timeout does not count the time for which this process was paused, but the holders forget results meanwhile.
    if (request.isRetry && host.elapsed() - request.sentAt > MAX_TIMEOUT_MS)
      return this.#fail(request, this.#definite(request, new Error('this process was paused for too long')))
    const failsFast = request.groups.every((group) => group.every(({ options }) => options.failsFast))
    const isEmpty =
      ownership.placement.candidates.length === 0 && ownership.isReady && hasQuorum() && !this.#holder.expectsOwner
    const refusal = isEmpty || context.isRefusing() ? emptyRing(context) : failsFast ? this.checkReachable() : undefined
    if (refusal !== undefined) return this.#fail(request, this.#definite(request, refusal))
    const member = ownership.hasJoined && !isCutOff ? this.#choose(request) : undefined
    if (member === undefined)
      return void (request.attempts.every(({ member: one }) => this.#isSlow(one)) && this.#backOff(request))
    const attempt = { member, ticket: 0, onReply: (reply: Reply) => this.#onReply(request, attempt, reply) }
    const { key, first, operations } = request
    request.attempts = request.attempts.length === 0 ? [attempt] : [...request.attempts, attempt]
    if (member === ownership.self.name) return this.#serveLocally(request, attempt)
    const trace = packTraceContext(first.trace) ?? ''
    const needsMerge = this.#holder.shards.hasRunWithout(member)
    const message = {
      map: this.#service.name,
      key,
      trace,
      needsMerge,
      batch: writeBatch(new Rope(), request).toPieces(),
    }
    attempt.ticket = this.#connections.send(
      member,
      message,
      request.sequence === 0 || operations.every(isLazy),
      attempt,
    )
    if (attempt.ticket === 0) attempt.onReply(RETRY)
  }

  /**
   * Chooses the member to send a request to. A write goes to the key's owner. A read prefers this node, and then the
   * members with a copy that are not slow.
   */
  #choose({ key, shard, sequence, first, attempts, refusals }: Request): string | undefined {
    const { context, shards } = this.#holder
    const owner = context.ownership.placement.owner(shard)?.name
    if (sequence > 0) return attempts.length + refusals.length === 0 ? owner : undefined
    const self = context.ownership.self.name
    const holders = shards.view?.holdersOf(shard) ?? []
    const ownRank = this.#service.needsOwner(shard, key, first.operation) ? 2 : 3
    let best: string | undefined
    let bestRank = 0
    for (let i = -1; i < holders.length; i++) {
      const name = i < 0 ? owner : holders[i]?.name
      if (name === undefined || refusals.includes(name) || attempts.some(({ member }) => member === name)) continue
      const rank = name === self ? ownRank : this.#isSlow(name) ? 1 : 2
      if (rank <= bestRank) continue
      best = name
      bestRank = rank
    }
    return best
  }

  #isSlow(member: string): boolean {
    return this.#connections.silentMs(member) >= SLOW_MS
  }

  #serveLocally(request: Request, attempt: Attempt): void {
    const { host, node } = this.#holder.context
    const serve = (): void => {
      if (request.hasEnded) return
      // An asynchronous reply is deferred, because it comes from inside the replication protocol, which is not
      // reentrant.
      const later = (reply: Reply): void => host.afterCallback(() => attempt.onReply(reply))
      const reply = this.#service.serve(request.key, request, node.name, request.first.trace, later)
      if (reply !== undefined) attempt.onReply(reply)
    }
    if (++this.#local < LOCAL_PER_TURN) return serve()
    this.#local = 0
    host.defer(serve)
  }

  #onReply(request: Request, attempt: Request['attempts'][number], reply: Reply): void {
    if (request.hasEnded) return
    const { attempts } = request
    request.attempts =
      attempts.length === 1 && attempts[0] === attempt ? NONE : attempts.filter((one) => one !== attempt)
    if (reply.status === STATUSES.superseded && request.sequence > 0) {
      request.slot = randomUint48(() => this.#holder.context.host.random()) // a faulty member has used the old one
      request.sequence = 1
      if (request.isRetry) return this.#fail(request, this.#definite(request, new Error('its result is unknown')))
    }
    if (reply.status !== STATUSES.served && reply.status !== STATUSES.failed) {
      request.isRetry ||= reply.status === STATUSES.interrupted && request.sequence > 0
      request.refusals = [...request.refusals, attempt.member]
      return void (request.timer === undefined && this.#dispatch(request))
    }
    let outcomes: (Uint8Array | Error)[]
    try {
      outcomes = readOutcomes(reply, request)
    } catch (cause) {
      return this.#fail(request, this.#error('ERR_MEMBER_LOST', `got a malformed reply from ${attempt.member}`, cause))
    }
    if (reply.status === STATUSES.failed) return this.#fail(request, this.#definite(request, outcomes[0] as Error))
    for (let i = 0; i < outcomes.length; i++)
      for (const call of request.groups[i] ?? []) this.#end(call, outcomes[i] as Uint8Array | Error)
    const isHot = request.sequence > 0 && (request.groups.length > 1 || (request.queue?.size ?? 0) > 1)
    if (!isHot) return this.#finish(request)
    // The callers are likely to write again at once. Otherwise the first of them would get a round trip of its own.
    request.hasEnded = true
    this.#holder.context.host.defer(() => this.#finish(request))
  }

  #backOff(request: Request): void {
    request.timer = this.#connections.setTimer(request.backoffMs, () => this.#retry(request))
    request.backoffMs = Math.min(2 * request.backoffMs, BACKOFF_MS.max)
    this.#backingOff.add(request)
    if (!this.#isWatching) void this.#watchRing()
  }

  #retry(request: Request): void {
    this.#connections.clearTimer(request.timer)
    this.#backingOff.delete(request)
    request.timer = undefined
    request.refusals = NONE
    this.#dispatch(request)
  }

  /** Retries the waiting requests as soon as the ring changes, because their keys may be available now. */
  async #watchRing(): Promise<void> {
    const holder = this.#holder
    const { ownership } = holder.context
    const state = (): unknown[] => [
      ownership.hasJoined,
      ownership.placement,
      holder.isCutOff,
      holder.context.isRefusing(),
      holder.shards.view,
    ]
    this.#isWatching = true
    while (this.#backingOff.size > 0) {
      const before = state()
      await holder.nextChange({})
      if (state().every((part, i) => part === before[i])) continue
      for (const request of [...this.#backingOff]) {
        request.backoffMs = BACKOFF_MS.min
        if (!request.hasEnded) this.#retry(request)
      }
    }
    this.#isWatching = false
  }

  #cancel(call: Call, error: HearsayError): void {
    const { request, operation } = call
    this.#end(call, error)
    // `ERR_EMPTY_RING` promises the caller that its write will never run. The whole request that contains the write is
    // therefore dropped, and the request's other calls are sent in a new request.
    const isWithdrawn = error.code === 'ERR_EMPTY_RING' && !isRead(operation)
    if (request !== undefined && (request.calls === 0 || isWithdrawn)) this.#finish(request)
    else this.#waiters.notify()
  }

  #fail(request: Request, error: Error): void {
    for (const group of request.groups) for (const call of group) this.#end(call, error)
    this.#finish(request)
  }

  #end(call: Call, outcome: Uint8Array | Error): void {
    if (call.hasEnded) return
    call.hasEnded = true
    this.#dequeue(call)
    this.#connections.clearTimer(call.timer)
    if (call.request !== undefined) call.request.calls--
    if (call.onAbort !== undefined) call.options.signal?.removeEventListener('abort', call.onAbort)
    if (!(outcome instanceof Error)) return call.resolve(outcome)
    this.#holder.context.counters.failed++
    call.reject(outcome)
  }

  #dequeue(call: Call): void {
    if (call.queue?.delete(call) === true) this.#queued--
  }

  /** Forgets a request, and sends the next one of its key. */
  #finish(request: Request): void {
    const { key, slot, sequence, queue, groups } = request
    request.hasEnded = true
    if (!this.#requests.delete(request)) return
    if (request.timer !== undefined) this.#backingOff.delete(request)
    this.#connections.clearTimer(request.timer)
    for (const { member, ticket } of request.attempts) this.#connections.cancel(member, ticket)
    if (sequence > 0) this.#freeIds.push({ slot, sequence })
    if (request.calls > 0) for (const group of groups) for (const call of group) call.request = undefined
    const max = this.#holder.context.ownership.hasJoined ? MAX_BATCH : 1 // or each timeout would rebuild a whole batch
    if (queue !== undefined && queue.size > 0) this.#send(new Request(nextBatch(queue, max), queue), true)
    else if (this.#byKey.get(key) === request) this.#byKey.delete(key)
    if (this.#waiters.size > 0) this.#waiters.notify()
  }

  #timeout({ request }: Call, timeoutMs: number): HearsayError {
    const { context, isCutOff, shards, problems } = this.#holder
    const { ownership } = context
    const [asked] = request?.attempts ?? []
    if (asked === undefined) {
      if (!ownership.hasJoined) return this.#error('ERR_EMPTY_RING', NOT_JOINED)
      if (ownership.placement.candidates.length === 0 && ownership.isReady && !this.#holder.expectsOwner)
        return this.#definite(request, emptyRing(context))
    }
    const obstacle =
      isCutOff || !context.hasQuorum()
        ? context.describeNoQuorum()
        : shards.hasUnavailable
          ? problems.unavailable().message
          : 'its owner is unavailable, or the key is moving'
    const problem =
      asked === undefined
        ? `was not served within ${timeoutMs} ms: ${request === undefined ? 'it has waited for earlier ones' : obstacle}`
        : `got no response from ${asked.member} within ${timeoutMs} ms`
    return this.#error('ERR_TIMEOUT', `${problem}; it may or may not have run`)
  }

  /**
   * Chooses the error for a failed request. That is normally `error`, which tells the caller that nothing has changed.
   * If an earlier attempt may have run, it is `ERR_MEMBER_LOST` instead.
   */
  #definite<E extends Error>(request: Request | undefined, error: E): E | HearsayError {
    return request?.isRetry === true
      ? this.#error('ERR_MEMBER_LOST', `may have run, and cannot be retried: ${error.message}`, error)
      : error
  }

  #error(code: HearsayError['code'], problem: string, cause?: unknown): HearsayError {
    return new HearsayError(code, `the request for a key in ${this.#service.subject} ${problem}`, { cause })
  }
}

/**
 * Chooses the calls for the next request from the front of a queue. Consecutive reads of one type share one operation.
 * A request that starts with a read has no other operation.
 */
function nextBatch(queue: ReadonlySet<Call>, max: number): Call[][] {
  const groups: [Call, ...Call[]][] = []
  let bytes = 0
  for (const call of queue) {
    const { operation } = call
    const last = groups.at(-1)
    const followsRead = last !== undefined && isRead(last[0].operation)
    if (followsRead && operation.type === last[0].operation.type) last.push(call)
    else if ((followsRead && groups.length === 1) || groups.length === max || bytes > MAX_COPIED_BYTES) break
    else groups.push([call])
    if (typeof operation.argument === 'object') bytes += operation.argument.length
  }
  return groups
}

function isRenewal({ type }: Operation): boolean {
  return type === OPERATIONS.renew
}

function aborted(signal: AbortSignal | undefined): HearsayError {
  return new HearsayError('ERR_ABORTED', 'the operation was aborted', { cause: signal?.reason })
}
