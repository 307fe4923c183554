import { checkOptions, HearsayError, numbers, SIGNAL } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { parseMessageId } from './message-id.ts'
import type { MessageId } from './protocol/tracing/arrival-log.ts'
import { TRACE_PROTOCOL, type TracedArrival, type TracedEvent } from './protocol/tracing/protocol.ts'
import { Tracer } from './protocol/tracing/tracer.ts'

/** Options for `node.trace()`. */
export interface TraceOptions {
  /**
   * How long to wait for responses, in milliseconds. Members that have not responded are listed in `silent`. Default:
   * 3000.
   */
  readonly timeoutMs?: number
  /** Rejects the trace with `ERR_ABORTED` when aborted. */
  readonly signal?: AbortSignal
}

/** The arrival of a message at one member. */
export interface MessageArrival {
  readonly member: string
  /** The time from publication to arrival, in milliseconds. */
  readonly afterMs: number
  /**
   * The maximum error of `afterMs` in either direction, in milliseconds. It is the mean of the round-trip times from
   * the tracing node to this member and to the publisher. If the publisher did not respond, the message's earliest
   * recipient takes the publisher's place.
   */
  readonly errorMs: number
  /** The number of network hops: 0 at the publisher, and undefined if the message was recovered by repair. */
  readonly hops: number | undefined
  /** The member that forwarded the message. Undefined at the publisher. */
  readonly via: string | undefined
  /** How many duplicates of the message the member received. The first copy is not counted. */
  readonly duplicates: number
}

/** The result of `node.trace()`: how a message spread through the cluster. */
export interface MessageTrace {
  readonly id: string
  /**
   * The member that published the message. Undefined if the publisher did not respond to the trace. In that case, times
   * are measured from the earliest known arrival.
   */
  readonly publisher: string | undefined
  /**
   * When the message was published, in milliseconds since the Unix epoch on this node's clock. Undefined if no member
   * knows the message.
   */
  readonly publishedAt: number | undefined
  /** The arrivals, earliest first. */
  readonly arrivals: readonly MessageArrival[]
  /**
   * The members that have no record of the message. There are three possible reasons: the member does not subscribe,
   * has not received the message, or no longer remembers it.
   */
  readonly noRecord: readonly string[]
  /** Members that did not respond in time. */
  readonly silent: readonly string[]
}

/** The maximum timeout: one hour. */
const MAX_TIMEOUT_MS = 3_600_000

/** Implements `node.trace()` on top of the tracer layer. */
export class Tracing {
  readonly tracer: Tracer
  readonly #context: PluginContext
  readonly #waiting = new Map<number, (event: TracedEvent | undefined) => void>()

  constructor(context: PluginContext) {
    this.#context = context
    const mounted = context.mount(TRACE_PROTOCOL, (env, peers) => new Tracer(env, peers))
    mounted.on('traced', (event) => this.#waiting.get(event.traceId)?.(event))
    this.tracer = mounted.layer
  }

  /** @throws {HearsayError} `ERR_BAD_OPTION` for a malformed id or timeout; `ERR_ABORTED`; `ERR_CLOSED`. */
  async trace(id: string, options: TraceOptions): Promise<MessageTrace> {
    this.#context.assertOpen()
    const { timeoutMs = 3000, signal } = checkOptions(options, {
      timeoutMs: numbers(0, MAX_TIMEOUT_MS),
      signal: SIGNAL,
    })
    const event = await this.#request(parseMessageId(id), timeoutMs, signal)
    const { membership, host } = this.#context
    const nameOf = (peer: PeerId): string => membership.nameOf(peer) ?? membership.addressOf(peer)
    if (event !== undefined) return toMessageTrace(id, event, host.wallClock(), nameOf)
    if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `tracing ${id} was aborted`)
    throw new HearsayError('ERR_CLOSED', 'the node is closed')
  }

  close(): void {
    for (const settle of [...this.#waiting.values()]) settle(undefined)
  }

  /** Runs a trace and resolves with its result, or with undefined if the signal is aborted or the node closes. */
  #request(ref: MessageId, timeoutMs: number, signal: AbortSignal | undefined): Promise<TracedEvent | undefined> {
    if (signal?.aborted === true) return Promise.resolve(undefined)
    return new Promise((resolve) => {
      const requestId = this.#context.run(() => this.tracer.trace(ref, timeoutMs))
      const onAbort = (): void => settle(undefined)
      const settle = (event: TracedEvent | undefined): void => {
        signal?.removeEventListener('abort', onAbort)
        this.#waiting.delete(requestId)
        if (event === undefined) this.tracer.cancel(requestId)
        resolve(event)
      }
      this.#waiting.set(requestId, settle)
      signal?.addEventListener('abort', onAbort, { once: true })
    })
  }
}

function toMessageTrace(
  id: string,
  { arrivals, noRecord, silent }: TracedEvent,
  now: number,
  nameOf: (peer: PeerId) => string,
): MessageTrace {
  // The publisher comes first, even if a measurement error puts another arrival before it.
  const sorted = arrivals.toSorted((a, b) => Number(isPublisher(b)) - Number(isPublisher(a)) || b.agoMs - a.agoMs)
  const publisher = arrivals.find(isPublisher)
  const first = publisher ?? sorted[0]
  return {
    id,
    publisher: publisher && nameOf(publisher.peer),
    publishedAt: first && now - first.agoMs,
    arrivals: sorted.map((arrival) => ({
      member: nameOf(arrival.peer),
      afterMs: Math.max(0, (first as TracedArrival).agoMs - arrival.agoMs),
      errorMs: arrival === first ? 0 : arrival.errorMs + (first as TracedArrival).errorMs,
      hops: arrival.hops,
      via: isPublisher(arrival) ? undefined : nameOf(arrival.from),
      duplicates: arrival.duplicates,
    })),
    noRecord: noRecord.map(nameOf),
    silent: silent.map(nameOf),
  }
}

function isPublisher({ peer, from }: TracedArrival): boolean {
  return peer === from
}
