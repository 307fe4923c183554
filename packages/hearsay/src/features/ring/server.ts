import { type ByteReader, encodeUtf8, HearsayError } from 'hearsay-common'
import { isThenable, Waiters, type WaitOptions } from 'hearsay-common/io'
import type { TraceContext } from '../../core/trace-context.ts'
import { trackHandler } from '../../node/leave.ts'
import type { RequestContext } from '../rpc/index.ts'
import { type Call, findCycle, readChain } from './call-chain.ts'
import { inBackground, invariantOf, type RingContext } from './context.ts'
import type { HandoffSender } from './handoff-sender.ts'
import type { Hold } from './holds.ts'
import { KeyQueue } from './key-queue.ts'
import { type Commit, type Eventual, type KeyStates, andThen } from './key-states.ts'
import { shardOf } from '../../core/placement.ts'
import type { StandIns } from './stand-ins.ts'
import { decode, encode, METHODS, REPLIES, reply, writerFor } from './wire.ts'

/** While a key is moving, its new owner asks the old owner to serve a request at this interval. See `Loans`. */
const BORROW_INTERVAL_MS = 50
/** How long a request waits for the handler that has caused it. That handler may not be awaiting the request. */
const CYCLE_GRACE_MS = 1000

/** The old owner of a key that is being moved. This owner has agreed to serve one more request for the key. */
interface Lender {
  readonly lender: string
}

/**
 * Counts the requests that are waiting for a key's handoff to this node. While they wait, the requests can be
 * redirected to the key's old owner.
 */
interface Borrowers {
  count: number
  loan?: Lender | undefined
}

/** A run of the handler on this node, or a hold of the application. */
export interface Run extends Call {
  /** Undefined before the handler has started, and after it has ended. */
  startedAt: number | undefined
  /** The request that the handler is serving. Undefined if the application holds the key outside of a request. */
  readonly request: RequestContext | undefined
}

type Admission = Hold | Lender | 'moved' | 'busy' | undefined

/** The parts of a ring that its server uses. */
export interface ServerParts {
  readonly sender: HandoffSender
  readonly states: KeyStates | undefined
  readonly standIns: StandIns | undefined
  onServe(shard: number): void
}

/**
 * The context that is passed to a ring's handler. `signal` is created on first use. The signal aborts when the request
 * is aborted or the key is evicted.
 */
class HandlerContext implements RequestContext {
  readonly from: string
  readonly traceContext: TraceContext | undefined
  readonly #call: RequestContext
  #controller: AbortController | undefined

  constructor(call: RequestContext) {
    this.from = call.from
    this.traceContext = call.traceContext
    this.#call = call
  }

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      const { signal } = this.#call
      this.#controller = new AbortController()
      if (signal.aborted) this.abort(signal.reason)
      else signal.addEventListener('abort', () => this.abort(signal.reason), { once: true })
    }
    return this.#controller.signal
  }

  abort(reason: unknown): void {
    ;(this.#controller ??= new AbortController()).abort(reason)
  }
}

/**
 * The serving side of a ring. It handles requests for a key once the key has been handed off to this node. It redirects
 * requests for other members' keys.
 */
export class RingServer {
  /** The work that waits for a handoff. */
  readonly waiters: Waiters
  /** The work that waits for other work on its key. */
  readonly queue: KeyQueue<string, Run | true>
  readonly #ring: RingContext
  readonly #borrowers = new Map<string, Borrowers>()
  readonly #parts: ServerParts
  /** The requests that may be part of a cycle. */
  readonly #suspects: Waiters
  #lastCall = 0

  constructor(ring: RingContext, parts: ServerParts) {
    this.waiters = new Waiters(ring.host)
    this.#suspects = new Waiters(ring.host)
    this.queue = new KeyQueue(ring)
    this.#ring = ring
    this.#parts = parts
  }

  serves(key: string, shard: number = shardOf(key)): boolean {
    const { ownership, hooks, holds } = this.#ring
    const { sender, standIns, states } = this.#parts
    if (!ownership.serves(shard) || sender.isSending(key) || hooks.isWriting(key)) return false
    return !holds.isCutOff(key) && states?.isDeferred(key) !== true && standIns?.doubts(shard) !== true
  }

  /**
   * Acquires a hold on a key, which lets the caller work on that key. If the key is in use, or has not been handed to this
   * node yet, returns a promise. The promise resolves with `undefined` on timeout. A request that is waiting for its turn
   * has no hold, so it does not keep the key from moving.
   * @param borrowAfterMs - Allows the key's old owner to serve the request during a handoff. The new owner waits this
   *   long for the key, and then redirects the request to the old owner. The old owner does not wait.
   */
  admit(key: string, limits: WaitOptions, borrowAfterMs?: number, call?: Run): Eventual<Admission> {
    const { host, ownership, settings, holds } = this.#ring
    const { queue } = this
    if (settings.concurrent) return this.#admitNow(key, limits, borrowAfterMs)
    if (!ownership.isOwner(shardOf(key))) return 'moved'
    // The operation that has the key's turn is itself waiting until it has a hold.
    const isTaken = queue.holderOf(key) !== undefined
    if (isTaken && queue.waitingFor(key) + Number(!holds.has(key)) >= settings.maxWaiting) return 'busy'
    const { timeoutMs } = limits
    const deadline = host.now() + (timeoutMs ?? 0)
    const withTurn = (admission: Admission): Admission => {
      if (typeof admission === 'object' && 'release' in admission) admission.onFree = () => queue.leave(key)
      else queue.leave(key)
      return admission
    }
    const fail = (error: unknown): never => {
      queue.leave(key)
      throw error
    }
    const turn = queue.enter(key, call ?? true, limits)
    return andThen(turn, (hasTurn) => {
      if (hasTurn === undefined) return undefined
      const left = turn === true || timeoutMs === undefined ? limits : { ...limits, timeoutMs: deadline - host.now() }
      try {
        const admission = this.#admitNow(key, left, borrowAfterMs)
        return isThenable(admission) ? admission.then(withTurn, fail) : withTurn(admission)
      } catch (error) {
        return fail(error)
      }
    })
  }

  createRun(key: string, request?: RequestContext): Run {
    const { settings, node } = this.#ring
    return { ring: settings.name, key, instance: node.instance, id: ++this.#lastCall, startedAt: undefined, request }
  }

  /** Call it just before the application gets a key. A run that has been evicted meanwhile no longer has its turn. */
  startRun(run: Run, hold: Hold): void {
    const { host, settings } = this.#ring
    const hasTurn = settings.concurrent || hold.isCutOff || this.queue.holderOf(run.key) === run
    invariantOf(this.#ring, hasTurn, 'a key has one operation at a time')
    run.startedAt = host.now()
  }

  endRun(run: Run): void {
    run.startedAt = undefined
    this.#suspects.notify()
  }

  /**
   * Call it before {@link admit}. Warns if a key's handler seems stuck, and waits for it if it is in `chain`.
   * @throws {HearsayError} `ERR_DEADLOCK` if that handler does not end.
   */
  checkHolder(key: string, chain: readonly Call[]): Promise<void> | undefined {
    const { settings, warn } = this.#ring
    const holder = this.queue.holderOf(key)
    if (typeof holder !== 'object' || holder.startedAt === undefined) return undefined
    if (this.#overdueRun(key) !== undefined) {
      const problem = `a handler or hold has kept key "${key}" for over ${settings.handoffTimeoutMs} ms`
      warn('ERR_BUSY', `${problem}, and other requests wait for it: end it sooner, or set the option "concurrent"`)
    }
    const cycle = findCycle(chain, holder)
    if (cycle === undefined) return undefined
    return this.#suspects
      .wait(() => holder.startedAt === undefined, { timeoutMs: CYCLE_GRACE_MS })
      .then((hasEnded) => (hasEnded ? undefined : Promise.reject(cycle)))
  }

  /**
   * Returns the keys whose work is stuck. Work is stuck if it has gone on for longer than `handoffTimeoutMs`, and
   * either has been aborted or is blocking other work.
   */
  findStuck(): string[] {
    const { host, settings, holds } = this.#ring
    const blocking = [...holds.keys()].filter((key) => {
      const run = this.#overdueRun(key)
      return run !== undefined && (this.queue.waitingFor(key) > 0 || run.request?.signal.aborted === true)
    })
    return [...new Set([...holds.cutOffBefore(host.now() - settings.handoffTimeoutMs), ...blocking])]
  }

  #overdueRun(key: string): Run | undefined {
    const { host, settings } = this.#ring
    const holder = this.queue.holderOf(key)
    const isOverdue =
      typeof holder === 'object' && host.now() - (holder.startedAt ?? Infinity) > settings.handoffTimeoutMs
    return isOverdue ? holder : undefined
  }

  #admitNow(key: string, limits: WaitOptions, borrowAfterMs: number | undefined): Admission | Promise<Admission> {
    const { host, ownership, settings, counters, holds } = this.#ring
    const { sender } = this.#parts
    host.reportLag()
    const shard = shardOf(key)
    const tryToHold = (): Hold | 'moved' | undefined => {
      if (!this.serves(key, shard)) return ownership.isOwner(shard) ? undefined : 'moved'
      counters.served++
      this.#parts.onServe(shard)
      return holds.add(key)
    }
    const hold = tryToHold()
    if (hold === 'moved' && borrowAfterMs !== undefined) return sender.lend(key) ?? hold
    if (hold !== undefined || this.waiters.size >= settings.maxWaiting) return hold ?? 'busy'
    if (borrowAfterMs === undefined || borrowAfterMs === Number.POSITIVE_INFINITY)
      return this.waiters.wait(tryToHold, limits)
    const borrowAt = host.now() + borrowAfterMs
    const borrowers = this.#borrowers.get(key) ?? { count: 0 }
    borrowers.count++
    if (!this.#borrowers.has(key)) void this.#borrow(key, borrowers)
    return this.waiters
      .wait(() => tryToHold() ?? (host.now() >= borrowAt && borrowers.loan), limits)
      .finally(() => borrowers.count--)
  }

  /** Handles a call of `METHODS.borrow`. */
  onBorrow(reader: ByteReader): Uint8Array {
    const key = reader.text('a key')
    return this.#ring.holds.has(key) ? Uint8Array.of(Number(this.#parts.sender.loans.ask(key))) : new Uint8Array(0)
  }

  /** Repeatedly asks a key's old owner to serve the requests that are waiting for the handoff. */
  async #borrow(key: string, borrowers: Borrowers): Promise<void> {
    const { host, ownership, settings, call } = this.#ring
    const writer = writerFor(settings.name)
    writer.text(key)
    const payload = writer.toBytes()
    this.#borrowers.set(key, borrowers)
    for (let idleOn: string | undefined; borrowers.count > 0; ) {
      await new Promise<void>((resolve) => host.schedule(BORROW_INTERVAL_MS, resolve))
      const lender = ownership.holderOf(shardOf(key))
      if (lender === undefined || lender === idleOn) continue
      const answer = await call(lender, METHODS.borrow, payload, { timeoutMs: 1000 }).catch(() => undefined)
      if (answer?.length === 0) idleOn = lender
      if (answer?.[0] !== 1) continue
      borrowers.loan = { lender }
      this.waiters.notify()
      borrowers.loan = undefined
    }
    this.#borrowers.delete(key)
  }

  /** Handles a call of `METHODS.deleteState`. */
  async onDeleteState(reader: ByteReader, call: RequestContext): Promise<Uint8Array> {
    const key = reader.text('a key')
    await this.checkHolder(key, readChain(reader))
    const hold = await orNothing(this.admit(key, call))
    if (typeof hold !== 'object' || 'lender' in hold) return this.#refuse(key, hold)
    try {
      if (this.#ring.ownership.hasResetSince(reader.double('a version'))) return this.#refuse(key, 'moved')
      return reply(REPLIES.served, Uint8Array.of(Number((await this.#parts.states?.discard(key)) === true)))
    } finally {
      hold.release()
    }
  }

  /** Handles a call of `METHODS.request` or `METHODS.nested`. */
  async handle(reader: ByteReader, call: RequestContext, isNested: boolean): Promise<Uint8Array> {
    const key = reader.text('a key')
    const { settings, ownership } = this.#ring
    const request = decode(settings, reader.bytes('a request'), 'request')
    const chain = readChain(reader)
    const check = this.checkHolder(key, chain)
    if (check !== undefined) await check
    const own = this.createRun(key, call)
    const admission = this.admit(key, call, isNested ? 0 : Number.POSITIVE_INFINITY, own)
    const hold = isThenable(admission) ? await orNothing(admission) : admission
    if (typeof hold !== 'object' || 'lender' in hold) return this.#refuse(key, hold)
    let work: Eventual<Uint8Array> | undefined
    try {
      const { handle } = settings
      if (ownership.hasResetSince(reader.double('a version'))) return this.#refuse(key, 'moved')
      if (handle === undefined) return reply(REPLIES.noHandler)
      const context = new HandlerContext(call)
      const { term } = ownership
      work = this.#work(own, () => handle([...chain, own], key, request, context), hold)
      const response = isThenable(work) ? await this.#track(untilCutOff(work, hold, context)) : work
      if (ownership.term !== term) throw leaseLost(settings.name)
      return reply(REPLIES.served, response)
    } finally {
      if (hold.isCutOff) inBackground(Promise.allSettled([work]).then(hold.release))
      else hold.release()
    }
  }

  /** Runs a handler between `KeyStates.begin()` and its commit, and returns the encoded response. */
  #work(own: Run, handler: () => unknown, hold: Hold): Eventual<Uint8Array> {
    const { settings } = this.#ring
    const { key } = own
    const run = (commit: Commit | undefined): Eventual<Uint8Array> => {
      const end = (): Eventual<void> => {
        this.endRun(own)
        return commit?.()
      }
      // The response may be the state itself, which the next request changes.
      const succeed = (response: unknown): Eventual<Uint8Array> => {
        let bytes: Uint8Array
        try {
          bytes = encode(settings, response, 'response')
        } catch (error) {
          return fail(error)
        }
        return andThen(end(), () => bytes)
      }
      const fail = (cause: unknown): Eventual<never> => andThen(end(), () => Promise.reject(cause))
      let result: unknown
      this.startRun(own, hold)
      try {
        result = handler()
      } catch (error) {
        return fail(error)
      }
      return isThenable(result) ? result.then(succeed, fail) : succeed(result)
    }
    return andThen(this.#parts.states?.begin(key), run)
  }

  #refuse(key: string, admission: Exclude<Admission, Hold>): Uint8Array {
    if (admission === 'busy') return reply(REPLIES.busy)
    if (typeof admission === 'object') return reply(REPLIES.lent, encodeUtf8(admission.lender))
    return reply(REPLIES.moved, encodeUtf8(this.#ring.ownership.placement.owner(shardOf(key))?.name ?? ''))
  }

  /** Makes a shutdown wait for a handler before the leave begins, while the handler can still use the node. */
  #track(result: Promise<Uint8Array>): Promise<Uint8Array> {
    const { node, settings } = this.#ring
    trackHandler(node, `a handler of ring "${settings.name}"`, result)
    return result
  }
}

/**
 * Resolves with undefined if the wait for a key is rejected. The wait is rejected when the ring closes or the caller
 * has gone, and neither is an error to report.
 */
function orNothing(admission: Eventual<Admission>): Promise<Admission> {
  return Promise.resolve(admission).catch(() => undefined)
}

/** Waits for a handler's response, and rejects as soon as the handler is cut off. */
function untilCutOff(response: PromiseLike<Uint8Array>, hold: Hold, context: HandlerContext): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    hold.onCutOff = (reason) => {
      reject(reason)
      context.abort(reason)
    }
    response.then(resolve, reject)
  })
}

/** Returns the error for work that was still running when this node lost its lease. */
export function leaseLost(ring: string): HearsayError {
  const problem = 'a majority of the voters did not renew its lease, because of a partition or a pause'
  return new HearsayError('ERR_NO_QUORUM', `the owner stopped serving ring "${ring}" during this work: ${problem}`)
}
