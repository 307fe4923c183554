import { type ByteReader, encodeUtf8, HearsayError } from 'hearsay-common'
import { Waiters, type WaitOptions } from 'hearsay-common/io'
import type { TraceContext } from '../../core/trace-context.ts'
import { trackHandler } from '../../node/leave.ts'
import type { RequestContext } from '../rpc/index.ts'
import type { RingContext } from './context.ts'
import type { HandoffSender } from './handoff-sender.ts'
import { isThenable } from './handoff.ts'
import type { Hold, Holds } from './holds.ts'
import { shardOf } from './protocol/placement.ts'
import { decode, encode, METHODS, REPLIES, writerFor } from './wire.ts'

/** While a key is moving, its new owner asks the old owner to serve a request at this interval. See `Loans`. */
const BORROW_INTERVAL_MS = 50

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

type Admission = Hold | Lender | 'moved' | 'busy' | undefined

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
  readonly #ring: RingContext
  readonly #borrowers = new Map<string, Borrowers>()
  readonly #holds: Holds
  readonly #sender: HandoffSender
  readonly #onServe: (shard: number) => void

  constructor(ring: RingContext, holds: Holds, sender: HandoffSender, onServe: (shard: number) => void) {
    this.waiters = new Waiters(ring.host)
    this.#ring = ring
    this.#holds = holds
    this.#sender = sender
    this.#onServe = onServe
  }

  serves(key: string, shard: number = shardOf(key)): boolean {
    return this.#ring.ownership.serves(shard) && !this.#sender.isSending(key) && !this.#ring.hooks.isWriting(key)
  }

  /**
   * Acquires a hold on a key, which lets the caller work on that key. If the key has not been handed to this node yet,
   * returns a promise. The promise resolves with `undefined` on timeout.
   * @param borrowAfterMs - Allows the key's old owner to serve the request during a handoff. The new owner waits this
   *   long for the key, and then redirects the request to the old owner. The old owner does not wait.
   */
  admit(key: string, limits: WaitOptions, borrowAfterMs?: number): Admission | Promise<Admission> {
    const { host, ownership, counters, settings } = this.#ring
    host.reportLag()
    const shard = shardOf(key)
    const tryToHold = (): Hold | 'moved' | undefined => {
      if (!this.serves(key, shard)) return ownership.isOwner(shard) ? undefined : 'moved'
      counters.served++
      this.#onServe(shard)
      return this.#holds.add(key)
    }
    const hold = tryToHold()
    if (hold === 'moved' && borrowAfterMs !== undefined) return this.#sender.lend(key) ?? hold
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
    return this.#holds.has(key) ? Uint8Array.of(Number(this.#sender.loans.ask(key))) : new Uint8Array(0)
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

  /** Handles a call of `METHODS.request` or `METHODS.nested`. */
  async handle(reader: ByteReader, call: RequestContext, isNested: boolean): Promise<Uint8Array> {
    const { settings, ownership } = this.#ring
    const key = reader.text('a key')
    const request = decode(settings, reader.bytes('a request'), 'request')
    let hold: Admission
    const admission = this.admit(key, call, isNested ? 0 : Number.POSITIVE_INFINITY)
    if (isThenable(admission)) hold = await admission.catch(() => undefined)
    else hold = admission
    if (hold === 'busy') return reply(REPLIES.busy)
    if (typeof hold !== 'object')
      return reply(REPLIES.moved, encodeUtf8(ownership.placement.owner(shardOf(key))?.name ?? ''))
    if ('lender' in hold) return reply(REPLIES.lent, encodeUtf8(hold.lender))
    try {
      if (settings.handle === undefined) return reply(REPLIES.noHandler)
      const context = new HandlerContext(call)
      const { term } = ownership
      const result = settings.handle(key, request, context)
      const response = isThenable(result) ? await this.#track(untilEvicted(result, hold, context)) : result
      if (ownership.term !== term) throw leaseLost(settings.name)
      return reply(REPLIES.served, encode(settings, response, 'response'))
    } finally {
      hold.release()
    }
  }

  /** Makes a shutdown wait for a handler before the leave begins, while the handler can still use the node. */
  #track(result: Promise<unknown>): Promise<unknown> {
    const { node, settings } = this.#ring
    trackHandler(node, `a handler of ring "${settings.name}"`, result)
    return result
  }
}

/** Returns the error for work that was still running when this node lost its lease. */
export function leaseLost(ring: string): HearsayError {
  const problem = 'a majority of the voters did not renew its lease, because of a partition or a pause'
  return new HearsayError('ERR_NO_QUORUM', `the owner stopped serving ring "${ring}" during this work: ${problem}`)
}

/** Returns the reply to a request. */
export function reply(kind: number, body: Uint8Array = new Uint8Array(0)): Uint8Array {
  const bytes = new Uint8Array(1 + body.length)
  bytes[0] = kind
  bytes.set(body, 1)
  return bytes
}

/**
 * Waits for a handler's result. Rejects if the key is evicted (forcibly moved) during the wait, because the new owner
 * will not see the handler's writes.
 */
function untilEvicted(result: PromiseLike<unknown>, hold: Hold, context: HandlerContext): Promise<unknown> {
  return new Promise((resolve, reject) => {
    hold.onEvict = (error: HearsayError) => {
      reject(error)
      context.abort(error)
    }
    result.then(resolve, reject)
  })
}
