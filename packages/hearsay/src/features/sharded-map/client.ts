import { copyString, HearsayError, randomUint48 } from 'hearsay-common'
import { Waiters, type WaitOptions } from 'hearsay-common/io'
import { packTraceContext, type TraceContext } from '../../core/trace-context.ts'
import { DEFAULT_TIMEOUT_MS, emptyRing, NOT_JOINED, REQUESTS } from '../ring/index.ts'
import { isAnnounced } from './announced-writes.ts'
import type { Connections } from './connections.ts'
import type { Holder } from './holder.ts'
import type { MapService } from './map-service.ts'
import { RESULT_MS } from './protocol/change.ts'
import { shardOf } from './protocol/shards.ts'
import { decodeFound, decodeOutcomes, type Found, isFinal, RETRY, type Reply, STATUSES, YES } from './reply.ts'
import { BACKOFF_MS, Call, type CallOptions, NONE, Request, RequestAttempt, type Response } from './request.ts'
import { RequestErrors } from './request-errors.ts'
import { Rounds } from './rounds.ts'
import { Routing, SLOW_MS } from './routing.ts'
import type { Timers } from './timers.ts'
import { type Batch, isLazy, isPeek, isRead, MAX_BATCH, OPERATIONS, type Operation } from './wire.ts'

/**
 * The longest timeout of an operation. It is limited because retries must end before the key's owner forgets the result
 * of the first attempt.
 */
export const MAX_TIMEOUT_MS: number = RESULT_MS / 2
/** How long a call waits for its key to move to a new owner, before the call's fallback runs. */
export const MOVING_MS = 1000
/**
 * A new node may wait for a grace period before it starts a cluster. For this much longer, the node still counts as
 * starting. After that, a node without a cluster counts as cut off, and operations with `failsFast` fail at
 * once.
 */
const STARTING_MS = 3000
/** A call with a shorter time limit waits for no round. */
const URGENT_MS = 200
/** The most operations that may be queued behind an earlier operation on the same key: per key, and in total. */
const MAX_QUEUED = { perKey: 50_000, total: 250_000 } as const
/**
 * After this many local operations, the client yields to the event loop. Local operations need no I/O, so a loop of
 * them would otherwise starve timers and sockets.
 */
const LOCAL_PER_TURN = 256

/** What holds for all requests of a batch. */
interface Route {
  /** The time by the node's clock, which stands still during a pause. */
  readonly now: number
  /** Whether requests fail instead of waiting, because the map has no owners or this node knows that it has no quorum. */
  readonly isRefusing: boolean
  /** Whether requests can be sent. Otherwise they wait. */
  readonly isOpen: boolean
}

/**
 * Sends a map's operations to the holders of their keys. The calls of one event-loop callback start as one batch, for
 * which the clock, the lease and the quorum are checked once.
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
  readonly #routing: Routing
  readonly #errors: RequestErrors
  readonly #timers: Timers
  /** The rounds of the writes that wait for backups, and of the requests that one member can answer. */
  readonly #rounds: Readonly<Record<'writes' | 'prompt', Rounds<Request>>>
  /** Each request that has not finished is in one of these two. */
  readonly #byKey = new Map<string, Request>()
  readonly #unordered = new Set<Request>()
  /** The requests that wait for their next attempt. */
  readonly #backingOff = new Set<Request>()
  /** The finished writes whose slots are free. */
  readonly #freeIds: Pick<Batch, 'slot' | 'sequence'>[] = []
  readonly #waiters: Waiters
  /** Until this time, a node without a cluster counts as starting, and not as cut off. */
  readonly #startsUntil: number
  /** The next batch: the new calls, the requests to send, and the replies that this node has given to itself. */
  #started: Call[] = []
  #ready: Request[] = []
  #answered: { readonly attempt: RequestAttempt; readonly reply: Reply }[] = []
  #isBatchDue = false
  #queued = 0
  /** The operations that this node has served itself since it last yielded to the event loop. */
  #local = 0
  #isWatching = false

  /** @param graceMs - How long the node may wait before it starts a cluster. */
  constructor(holder: Holder, service: MapService, connections: Connections, graceMs: number) {
    const { host } = holder.context
    this.#holder = holder
    this.#service = service
    this.#connections = connections
    this.#routing = new Routing(holder, service, connections)
    this.#errors = new RequestErrors(holder)
    this.#timers = connections.timers
    const newRounds = (): Rounds<Request> => {
      // A turn later, so that the callers whose requests have ended last can join the next round.
      const rounds: Rounds<Request> = new Rounds(this.#timers, () => host.defer(() => this.#sendHeld(rounds)))
      return rounds
    }
    this.#rounds = { writes: newRounds(), prompt: newRounds() }
    this.#waiters = new Waiters(host)
    this.#startsUntil = host.now() + graceMs + STARTING_MS
  }

  /** Runs a read. The result is synchronous if this node can answer from its own copy. */
  read(key: string, operation: Operation, options: CallOptions): Found | undefined | Promise<Found | undefined> {
    const shard = shardOf(key)
    const mayRead = this.#local < LOCAL_PER_TURN && this.#service.mayHold(shard) && isPlain(options)
    const reply = mayRead ? this.#holder.batch(() => this.#readAtOnce(shard, key, operation)) : undefined
    return reply === undefined ? (this.#run(key, operation, options) as Promise<Found | undefined>) : reply.found
  }

  /** Starts all reads at once, so that later operations follow them. They yield to the event loop at most once. */
  async readMany(keys: readonly string[], operation: Operation, options: CallOptions): Promise<(Found | undefined)[]> {
    const results: (Found | undefined)[] = []
    const running: Promise<unknown>[] = []
    const mayRead = isPlain(options)
    const replies = this.#holder.batch(() =>
      keys.map((key) => (mayRead ? this.#readAtOnce(shardOf(key), key, operation) : undefined)),
    )
    for (const [i, reply] of replies.entries()) {
      results.push(reply?.found)
      if (reply === undefined)
        running.push(this.#run(keys[i] as string, operation, options).then((found) => (results[i] = found as Found)))
    }
    if (this.#local >= LOCAL_PER_TURN) {
      this.#local = 0
      running.push(new Promise<void>((resolve) => this.#holder.context.host.defer(resolve)))
    }
    await Promise.all(running)
    return results
  }

  /** Runs a write other than `increment` and `count`, and resolves with whether its condition has held. */
  write(key: string, operation: Operation, options: CallOptions): Promise<boolean> {
    return this.#run(key, operation, options) as Promise<boolean>
  }

  /** Runs `increment` or `count`, and resolves with the encoded response. */
  add(key: string, operation: Operation, options: CallOptions): Promise<string> {
    return this.#run(key, operation, options) as Promise<string>
  }

  /** Sends the requests that wait for the end of the callback, or of a round. */
  sendAll(): void {
    for (const rounds of Object.values(this.#rounds)) this.#release(rounds)
    this.#runBatches()
  }

  /** Returns the error for an operation that fails fast, if this node knows that it is cut off. */
  checkReachable(): HearsayError | undefined {
    const { context } = this.#holder
    if (context.isRefusing()) return emptyRing(context)
    if (context.ownership.hasJoined || context.host.now() < this.#startsUntil) return undefined
    return this.#errors.of('ERR_EMPTY_RING', NOT_JOINED)
  }

  /** Returns for how long a shard's owner has failed to answer, in milliseconds. */
  silentMs(shard: number): number {
    const owner = this.#holder.context.ownership.placement.owner(shard)
    return owner === undefined ? 0 : this.#connections.silentMs(owner.name)
  }

  /** Waits for the operations that have been started so far, awaited or not. Resolves with whether they have ended. */
  async flush(limits: WaitOptions): Promise<boolean> {
    const calls = this.#requests().flatMap(({ calls: own, queue = [] }) => [...own, ...queue])
    const haveEnded = (): boolean => {
      while (calls.at(-1)?.hasEnded === true) calls.pop()
      return calls.length === 0
    }
    return (await this.#waiters.wait(haveEnded, limits).catch(() => false)) === true
  }

  /** Fails the requests that are on their way, because this node has no quorum, and so will get no answer. */
  refuseAll(): void {
    for (const request of this.#requests()) {
      request.isRetry ||= request.sequence > 0 && request.attempts.length > 0
      if (request.state === 'open') this.#fail(request, this.#errors.definite(request, emptyRing(this.#holder.context)))
    }
  }

  close(): void {
    const error = new HearsayError('ERR_CLOSED', `${this.#service.subject} is closed`)
    this.#takeAnswers()
    for (const { queue = [] } of this.#byKey.values()) for (const call of queue) this.#reject(call, error)
    for (const request of this.#requests()) this.#fail(request, error)
    for (const rounds of Object.values(this.#rounds)) rounds.end()
  }

  #sendHeld(rounds: Rounds<Request>): void {
    this.#release(rounds)
    this.#runBatches()
  }

  #release(rounds: Rounds<Request>): void {
    const held = rounds.end()
    if (held.length > 0) this.#ready = held.concat(this.#ready)
  }

  /** Returns the rounds for which a request waits. A browser's next request may be waiting for an announced write. */
  #roundsOf(request: Request): Rounds<Request> | undefined {
    for (const { operation, options } of request.calls)
      if (isUrgent(options) || isAnnounced(operation)) return undefined
    return isPrompt(request) ? this.#rounds.prompt : this.#rounds.writes
  }

  #requests(): Request[] {
    return [...this.#byKey.values(), ...this.#unordered]
  }

  #readAtOnce(shard: number, key: string, operation: Operation): Reply | undefined {
    const { hasQuorum, counters } = this.#holder.context
    const reply =
      this.#precedes(key, operation) || !hasQuorum() ? undefined : this.#service.readAtOnce(shard, key, operation)
    if (reply === undefined) return undefined
    counters.requests++
    this.#local++
    return reply
  }

  #run(key: string, operation: Operation, options: CallOptions): Promise<Response> {
    const { node, ownership, counters } = this.#holder.context
    counters.requests++
    if (!REQUESTS.hasSubscribers) return this.#call(key, operation, options, undefined)
    return REQUESTS.trace({ node, ring: ownership.ring, key: '' }, ({ traceContext }) =>
      this.#call(key, operation, options, traceContext),
    )
  }

  #call(key: string, operation: Operation, options: CallOptions, trace: TraceContext | undefined): Promise<Response> {
    return new Promise((resolve, reject) => this.#start(new Call(key, operation, options, trace, resolve, reject)))
  }

  #start(call: Call): void {
    const { key, operation, options } = call
    const { signal, isUnordered = false } = options
    const current = isUnordered ? undefined : this.#precedes(key, operation)
    const refusal = options.failsFast === true ? this.checkReachable() : undefined
    if (refusal !== undefined || signal?.aborted === true) return this.#reject(call, refusal ?? aborted(signal))
    if (current === undefined) this.#open(new Request(call, !isPeek(operation) && !isUnordered))
    else if ((current.queue?.size ?? 0) >= MAX_QUEUED.perKey || this.#queued >= MAX_QUEUED.total)
      return this.#reject(
        call,
        this.#errors.of('ERR_BUSY', 'was refused, because too many operations are waiting: retry later'),
      )
    else {
      call.queue = (current.queue ??= new Set()).add(call)
      this.#queued++
    }
    if (signal !== undefined) this.#listen(call, signal)
    this.#started.push(call)
    this.#scheduleBatch()
  }

  #listen(call: Call, signal: AbortSignal): void {
    call.onAbort = () => this.#cancel(call, aborted(signal))
    signal.addEventListener('abort', call.onAbort)
  }

  /** Adds a request to the next batch. */
  #open(request: Request): void {
    if (!isRead(request.first.operation)) {
      const id = this.#freeIds.pop()
      request.slot = id?.slot ?? this.#newSlot()
      request.sequence = (id?.sequence ?? 0) + 1
    }
    if (request.isOrdered) this.#byKey.set(request.first.key, request)
    else this.#unordered.add(request)
    this.#ready.push(request)
    this.#scheduleBatch()
  }

  #newSlot(): number {
    return randomUint48(() => this.#holder.context.host.random())
  }

  #scheduleBatch(): void {
    if (this.#isBatchDue) return
    const { host } = this.#holder.context
    this.#isBatchDue = true
    if (this.#local < LOCAL_PER_TURN) return host.afterCallback(this.#runBatches)
    this.#local = 0
    host.defer(this.#runBatches)
  }

  readonly #runBatches = (): void => {
    const { writes, prompt } = this.#rounds
    this.#isBatchDue = true
    try {
      // A batch adds to the next one if a request finishes, and others have waited for its key.
      while (this.#started.length + this.#ready.length + this.#answered.length > 0) {
        this.#takeAnswers()
        if (this.#started.length + this.#ready.length > 0) this.#holder.batch(this.#runBatch)
        if (writes.isFull) this.#release(writes)
        if (prompt.isFull) this.#release(prompt)
      }
    } finally {
      this.#isBatchDue = false
    }
  }

  #takeAnswers(): void {
    const answered = this.#answered
    if (answered.length > 0) this.#answered = []
    for (const { attempt, reply } of answered) this.#onReply(attempt, reply)
  }

  readonly #runBatch = (): void => {
    const started = this.#started
    const ready = this.#ready
    const route = this.#route()
    this.#started = []
    this.#ready = []
    for (const request of ready) {
      if (request.state !== 'open' || this.#roundsOf(request)?.admit(request, route.now) === false) continue
      request.sentAt = this.#holder.shards.now
      this.#dispatch(request, route)
    }
    this.#rounds.writes.onSent()
    this.#rounds.prompt.onSent()
    for (const call of started) {
      if (call.hasEnded) continue
      call.startedAt = route.now
      if (isAnnounced(call.operation)) this.#announce(call)
      this.#review(call, route.now)
    }
  }

  #route(): Route {
    const holder = this.#holder
    const { host, ownership, hasQuorum, isRefusing } = holder.context
    const isEmpty =
      ownership.placement.candidates.length === 0 && ownership.isReady && hasQuorum() && !holder.expectsOwner
    return { now: host.now(), isRefusing: isEmpty || isRefusing(), isOpen: ownership.hasJoined && !holder.isCutOff }
  }

  /**
   * Tells the holders that a write is on its way, unless they have just been sent the write itself. A write that is
   * queued behind a request will take over that request's slot.
   */
  #announce({ key, request }: Call): void {
    const { context, shards } = this.#holder
    const sent = request ?? this.#byKey.get(key)
    if (sent === undefined || sent.sequence === 0) return
    const { shard, slot, sequence } = sent
    const batch = { slot, sequence: sequence + Number(request === undefined), operations: [], isRetry: false }
    const self = context.ownership.self.name
    const asked = request?.attempts[0]?.member
    if (asked === self) return // as the owner, it has already sent the change to the backups
    for (const { name } of shards.view?.holdersOf(shard) ?? [])
      if (name === self) this.#service.announce(key, batch, self)
      else if (name !== asked)
        this.#connections.notify(name, this.#service.name, { key, trace: undefined, needsMerge: false, batch })
  }

  /**
   * Returns the earlier request on the same key that an operation must wait for, if any. A `peek` does not wait for
   * renewals, because they do not change the value.
   */
  #precedes(key: string, operation: Operation): Request | undefined {
    const current = this.#byKey.size === 0 ? undefined : this.#byKey.get(key)
    if (current === undefined || !isPeek(operation) || !current.operations.every(isRenewal)) return current
    for (const call of current.queue ?? []) if (!isRenewal(call.operation)) return current
    return undefined
  }

  /** Checks whether a waiting call must time out, run its fallback, or try another holder. Schedules the next check. */
  #review(call: Call, now: number): void {
    const { operation, options } = call
    const { timeoutMs = DEFAULT_TIMEOUT_MS, fallback } = options
    const ageMs = now - call.startedAt
    let waitMs = timeoutMs - ageMs
    if (waitMs <= 0) return this.#cancel(call, this.#errors.timeout(call, timeoutMs))
    if (fallback !== undefined && !call.hasFallenBack) {
      const silentMs = this.silentMs(call.request?.shard ?? shardOf(call.key))
      // A process that has just started waits longer before it runs the fallback, which counts requests locally. The
      // reason is that the process knows no counts yet, so it would start every rate-limited client at zero.
      const movingMs = Math.max(Math.max(fallback.afterMs, MOVING_MS) - ageMs, this.#startsUntil - now)
      const leftMs = Math.min(fallback.afterMs - silentMs, movingMs)
      if (leftMs > 0) waitMs = Math.min(waitMs, leftMs)
      else {
        call.hasFallenBack = true
        fallback.run()
      }
    } else if (isRead(operation)) waitMs = Math.min(waitMs, this.#hurry(call))
    if (!call.hasEnded) call.timer = this.#timers.set(now, waitMs, this.#onReviewDue, call)
  }

  readonly #onReviewDue = (call: Call): void => this.#review(call, this.#holder.context.host.now())

  /** Sends a read to another holder if the holders asked so far are slow. Returns the delay until the next check. */
  #hurry({ request }: Call): number {
    if (request === undefined || request.attempts.length === 0) return SLOW_MS
    const leftMs = this.#routing.untilSlow(request)
    if (leftMs > 0 || request.state !== 'open' || request.timer !== undefined) return leftMs || SLOW_MS
    this.#dispatchAgain(request)
    return this.#routing.untilSlow(request) || SLOW_MS
  }

  #dispatchAgain(request: Request): void {
    const holder = this.#holder
    // A timeout does not count the time for which this process was paused, but the holders forget results meanwhile.
    if (request.isRetry && holder.context.host.elapsed() - request.sentAt > MAX_TIMEOUT_MS)
      this.#fail(request, this.#errors.definite(request, new Error('this process was paused for too long')))
    else holder.batch(() => this.#dispatch(request, this.#route()))
  }

  /** Starts the next attempt, or waits if no member is left to ask. */
  #dispatch(request: Request, route: Route): void {
    const { context, shards } = this.#holder
    const mayFailFast = !route.isOpen && request.calls.every(({ options }) => options.failsFast)
    const refusal = route.isRefusing ? emptyRing(context) : mayFailFast ? this.checkReachable() : undefined
    if (refusal !== undefined) return this.#fail(request, this.#errors.definite(request, refusal))
    const member = route.isOpen ? this.#routing.choose(request) : undefined
    if (member === undefined) return void (this.#routing.untilSlow(request) === 0 && this.#backOff(request, route.now))
    const attempt = new RequestAttempt(request, member, this.#onReply)
    request.attempts = request.attempts.length === 0 ? [attempt] : [...request.attempts, attempt]
    if (member === context.ownership.self.name) return this.#serveLocally(attempt)
    const { key, trace } = request.first
    const sent = {
      key,
      trace: trace && packTraceContext(trace),
      needsMerge: shards.hasRunWithout(member),
      batch: request,
    }
    attempt.ticket = this.#connections.send(this.#service.name, sent, isPrompt(request), attempt)
    if (attempt.ticket === 0) this.#onReply(attempt, RETRY)
  }

  #serveLocally(attempt: RequestAttempt): void {
    const { request, member } = attempt
    const { key, trace } = request.first
    // A later reply waits for the next batch, because it comes from inside the replication protocol, which is not reentrant.
    const onLater = (reply: Reply): void => {
      this.#answered.push({ attempt, reply })
      this.#scheduleBatch()
    }
    this.#local++
    const storedKey = request.sequence === 0 ? key : copyString(key)
    const reply = this.#service.serveKey(storedKey, request, trace, { from: member, reply: onLater })
    if (reply !== undefined) this.#onReply(attempt, reply)
  }

  readonly #onReply = (attempt: RequestAttempt, reply: Reply): void => {
    const { request } = attempt
    const { attempts } = request
    if (request.state !== 'open') return
    request.attempts = attempts.length === 1 && attempts[0] === attempt ? NONE : without(attempts, attempt)
    if (!isFinal(reply)) return this.#onDeclined(attempt, reply)
    if (attempt.ticket > 0) this.#local = 0 // the event loop has turned
    if (request.sequence === 0 && reply.status !== STATUSES.failed) {
      for (const call of request.calls) this.#resolve(call, reply.found)
      return this.#finish(request)
    }
    let outcomes: (string | Error)[]
    try {
      outcomes = decodeOutcomes(reply, request.operations.length)
      if (reply.status === STATUSES.failed)
        return this.#fail(request, this.#errors.definite(request, outcomes[0] as Error))
      for (const call of request.calls) this.#settle(call, outcomes[call.position])
    } catch (cause) {
      return this.#fail(
        request,
        this.#errors.of('ERR_MEMBER_LOST', `got a malformed reply from ${attempt.member}`, cause),
      )
    }
    const isHot = request.operations.length > 1 || (request.queue?.size ?? 0) > 1
    const wasImmediate = attempt.ticket === 0 && this.#holder.shards.isInBatch
    if (!isHot || wasImmediate) return this.#finish(request)
    // The callers are likely to write again at once. Otherwise the first of them would get a round trip of its own.
    request.state = 'answered'
    this.#finishLater(request)
  }

  #finishLater(request: Request): void {
    this.#holder.context.host.defer(() => this.#finish(request))
  }

  #onDeclined({ request, member }: RequestAttempt, { status }: Reply): void {
    if (status === STATUSES.superseded && request.sequence > 0) {
      request.slot = this.#newSlot() // a faulty member has used the old one
      request.sequence = 1
      if (request.isRetry)
        return this.#fail(request, this.#errors.definite(request, new Error('its result is unknown')))
    }
    request.isRetry ||= status === STATUSES.interrupted && request.sequence > 0
    request.refusals = [...request.refusals, member]
    if (request.timer === undefined) this.#dispatchAgain(request)
  }

  /** Ends a call with its outcome. Without one, the call has not run. @throws {DecodeError} */
  #settle(call: Call, outcome: string | Error | undefined): void {
    const { operation } = call
    if (typeof outcome === 'object') this.#reject(call, outcome)
    else if (outcome === undefined) return
    else if (isRead(operation)) this.#resolve(call, decodeFound(outcome))
    else this.#resolve(call, operation.type >= OPERATIONS.increment ? outcome : outcome === YES)
  }

  #backOff(request: Request, now: number): void {
    request.timer = this.#timers.set(now, request.backoffMs, this.#retry, request)
    request.backoffMs = Math.min(2 * request.backoffMs, BACKOFF_MS.max)
    this.#backingOff.add(request)
    if (!this.#isWatching) void this.#watchRing()
  }

  readonly #retry = (request: Request): void => {
    this.#timers.clear(request.timer)
    this.#backingOff.delete(request)
    request.timer = undefined
    request.refusals = NONE
    this.#dispatchAgain(request)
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
        if (request.state === 'open') this.#retry(request)
      }
    }
    this.#isWatching = false
  }

  #cancel(call: Call, error: HearsayError): void {
    const { request, operation } = call
    this.#reject(call, error)
    // `ERR_EMPTY_RING` promises the caller that its write will never run. The whole request that contains the write is
    // therefore dropped, and the request's other calls are sent in a new request.
    const isWithdrawn = error.code === 'ERR_EMPTY_RING' && !isRead(operation)
    if (request !== undefined && (request.openCalls === 0 || isWithdrawn)) this.#finish(request)
    else this.#waiters.notify()
  }

  #fail(request: Request, error: Error): void {
    for (const call of request.calls) this.#reject(call, error)
    this.#finish(request)
  }

  #resolve(call: Call, response: Response): void {
    if (this.#end(call)) call.resolve(response)
  }

  #reject(call: Call, error: Error): void {
    if (!this.#end(call)) return
    this.#holder.context.counters.failed++
    call.reject(error)
  }

  /** Returns false if the call had already ended. */
  #end(call: Call): boolean {
    if (call.hasEnded) return false
    call.hasEnded = true
    if (call.queue?.delete(call) === true) this.#queued--
    this.#timers.clear(call.timer)
    if (call.request !== undefined) call.request.openCalls--
    if (call.onAbort !== undefined) call.options.signal?.removeEventListener('abort', call.onAbort)
    return true
  }

  /** Forgets a request, and opens the next one of its key. */
  #finish(request: Request): void {
    const { slot, sequence, queue } = request
    if (request.state === 'finished') return
    request.state = 'finished'
    if (request.timer !== undefined) this.#backingOff.delete(request)
    this.#timers.clear(request.timer)
    for (const { ticket } of request.attempts) this.#connections.cancel(ticket)
    if (sequence > 0) this.#freeIds.push({ slot, sequence })
    if (request.openCalls > 0) for (const call of request.calls) call.request = undefined
    request.rounds?.onFinished(request)
    const max = this.#holder.context.ownership.hasJoined ? MAX_BATCH : 1 // or each timeout would rebuild a whole batch
    if (queue !== undefined && queue.size > 0) this.#open(Request.next(queue, max))
    else if (request.isOrdered) this.#byKey.delete(request.first.key)
    else this.#unordered.delete(request)
    if (this.#waiters.size > 0) this.#waiters.notify()
  }
}

/** Returns whether a read may be answered without a call. */
function isPlain({ signal }: CallOptions): boolean {
  return signal === undefined && !REQUESTS.hasSubscribers
}

function isUrgent({ timeoutMs = DEFAULT_TIMEOUT_MS, fallback }: CallOptions): boolean {
  return Math.min(timeoutMs, fallback?.afterMs ?? timeoutMs) < URGENT_MS
}

/** Returns whether the member that gets a request can answer it by itself. */
function isPrompt({ sequence, operations }: Request): boolean {
  return sequence === 0 || operations.every(isLazy)
}

function without(attempts: readonly RequestAttempt[], attempt: RequestAttempt): RequestAttempt[] {
  return attempts.filter((other) => other !== attempt)
}

function isRenewal({ type }: Operation): boolean {
  return type === OPERATIONS.renew
}

function aborted(signal: AbortSignal | undefined): HearsayError {
  return new HearsayError('ERR_ABORTED', 'the operation was aborted', { cause: signal?.reason })
}
