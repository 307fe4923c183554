import type { PeerId } from '../core/env.ts'
import type { PostRef, TracedArrival, TracedEvent, Tracer } from '../protocols/dissemination/index.ts'
import { HearsayError } from './errors.ts'
import { parseId } from './message-id.ts'
import type { Runtime } from './runtime.ts'

/** How long to wait for answers. */
export interface TraceOptions {
  /** Who has not answered by then is told as `silent`. Default 3000. */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
}

/** How a message has come to one member. */
export interface MessageArrival {
  readonly member: string
  /** After its publishing, ms. */
  readonly afterMs: number
  /** So much that may be wrong in either direction, ms: half the round trips of the questions. */
  readonly errorMs: number
  /** How many links it came over, 0 at its author; undefined if repair has brought it. */
  readonly hops: number | undefined
  /** The member that brought it; undefined at its author. */
  readonly via: string | undefined
  /** Copies that came later. */
  readonly duplicates: number
}

/** Where a message has come to, when and how. */
export interface MessageTrace {
  readonly id: string
  /** Its author; undefined if it does not answer: then times count from the first arrival that is known. */
  readonly author: string | undefined
  /** When it was published, ms since the epoch by this node's clock; undefined if nobody knows of it. */
  readonly publishedAt: number | undefined
  /** Soonest first. */
  readonly arrivals: readonly MessageArrival[]
  /** Members to whom it has not come, or too long ago: each remembers its last 10,000 messages. */
  readonly unaware: readonly string[]
  /** Members that have not answered. */
  readonly silent: readonly string[]
}

/** An hour: who has not answered by then will not. */
const LONGEST_MS = 3_600_000

/** Names of members; who is not among them is called by its address. */
export type Names = ReadonlyMap<PeerId, string>

/** Questions of where a message is, as promises. */
export class Tracing {
  readonly #runtime: Runtime
  readonly #tracer: Tracer
  readonly #waiting = new Map<number, (event: TracedEvent | undefined) => void>()

  constructor(runtime: Runtime, tracer: Tracer) {
    this.#runtime = runtime
    this.#tracer = tracer
  }

  /** @throws HearsayError ERR_BAD_OPTION for what is no id, ERR_ABORTED, ERR_CLOSED */
  async trace(id: string, { timeoutMs = 3000, signal }: TraceOptions, names: Names): Promise<MessageTrace> {
    if (!(timeoutMs >= 0 && timeoutMs <= LONGEST_MS)) {
      throw new HearsayError('ERR_BAD_OPTION', `timeoutMs is ${timeoutMs}, but must be 0 to ${LONGEST_MS}`)
    }
    const event = await this.#ask(parseId(id), timeoutMs, signal)
    const nameOf = (peer: PeerId): string => names.get(peer) ?? this.#runtime.book.describe(peer)
    if (event !== undefined) return traceOf(id, event, this.#runtime.wallClock(), nameOf)
    if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `tracing ${id} was aborted`)
    throw new HearsayError('ERR_CLOSED', 'the node is closed')
  }

  onTraced(event: TracedEvent): void {
    this.#waiting.get(event.inquiry)?.(event)
  }

  close(): void {
    for (const settle of [...this.#waiting.values()]) settle(undefined)
  }

  /** Undefined if it is aborted, or the node closed. */
  #ask(post: PostRef, timeoutMs: number, signal: AbortSignal | undefined): Promise<TracedEvent | undefined> {
    if (signal?.aborted === true) return Promise.resolve(undefined)
    return new Promise((resolve) => {
      const inquiry = this.#runtime.run(() => this.#tracer.trace(post, timeoutMs))
      const onAbort = (): void => settle(undefined)
      const settle = (event: TracedEvent | undefined): void => {
        signal?.removeEventListener('abort', onAbort)
        this.#waiting.delete(inquiry)
        if (event === undefined) this.#tracer.cancel(inquiry)
        resolve(event)
      }
      this.#waiting.set(inquiry, settle)
      signal?.addEventListener('abort', onAbort, { once: true })
    })
  }
}

function traceOf(
  id: string,
  { arrivals, unaware, silent }: TracedEvent,
  now: number,
  nameOf: (peer: PeerId) => string,
): MessageTrace {
  const sorted = arrivals.toSorted((a, b) => b.agoMs - a.agoMs)
  const author = arrivals.find(isAuthor)
  const first = author ?? sorted[0]
  return {
    id,
    author: author && nameOf(author.peer),
    publishedAt: first && now - first.agoMs,
    arrivals: sorted.map((arrival) => ({
      member: nameOf(arrival.peer),
      afterMs: Math.max(0, (first as TracedArrival).agoMs - arrival.agoMs),
      errorMs: arrival === first ? 0 : arrival.errorMs + (first as TracedArrival).errorMs,
      hops: arrival.hops,
      via: isAuthor(arrival) ? undefined : nameOf(arrival.from),
      duplicates: arrival.duplicates,
    })),
    unaware: unaware.map(nameOf),
    silent: silent.map(nameOf),
  }
}

function isAuthor({ peer, from }: TracedArrival): boolean {
  return peer === from
}
