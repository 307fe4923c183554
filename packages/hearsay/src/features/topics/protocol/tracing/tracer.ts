import type { Env, PeerId, TimerId } from '../../../../core/env.ts'
import type { LayerEvent, LagEvent } from '../../../../core/event.ts'
import type { Layer } from '../../../../core/layer.ts'
import type { PeerSampler } from '../../../../core/ports.ts'
import { ArrivalLog, type MessageId, type SequenceRange } from './arrival-log.ts'
import {
  TRACE_TAGS,
  type TracedArrival,
  type TracedEvent,
  type TraceMessage,
  type TraceRequest,
  type TraceResponse,
} from './protocol.ts'

const TIMER = { ask: 0, end: 1 } as const

/** A trace in progress. */
interface Trace {
  readonly publication: MessageId
  /** Peers that have not responded. */
  readonly silent: Set<PeerId>
  /** Peers still to be asked in this round. */
  queue: PeerId[]
  round: number
  readonly arrivals: (Omit<TracedArrival, 'agoMs'> & { readonly at: number })[]
  readonly noRecord: PeerId[]
  readonly end: TimerId
}

interface PendingRequest {
  readonly trace: number
  readonly peer: PeerId
  readonly sentAt: number
}

/**
 * Records how publications arrive at this node. On request, collects the arrival records of all nodes.
 *
 * Each node reports how long ago the publication arrived. The tracer corrects this time by half of the request's
 * round-trip time. The error is at most that same amount (Cristian, "Probabilistic Clock Synchronization", Distributed
 * Computing 3, 1989).
 */
export class Tracer implements Layer<TraceMessage> {
  readonly eventTypes: readonly string[] = []
  readonly #env: Env<TraceMessage>
  readonly #peers: PeerSampler
  readonly #arrivals = new ArrivalLog()
  readonly #traces = new Map<number, Trace>()
  readonly #requests = new Map<number, PendingRequest>()
  #lastNumber = 0
  /**
   * The total time for which this node was paused. `Env.now` excludes this time, but other nodes' clocks include it.
   */
  #lagMs = 0

  /** @param peers - A peer sampler. Its `neighbors` must include every potential subscriber. */
  constructor(env: Env<TraceMessage>, peers: PeerSampler) {
    this.#env = env
    this.#peers = peers
  }

  /** Records the first arrival of a stream's messages. `hops` is `undefined` for a retransmission. */
  onArrival(origin: number, range: SequenceRange, from: PeerId, hops: number | undefined): void {
    this.#arrivals.add(origin, range, { at: this.#now(), from, hops })
  }

  /** Records that duplicates of a stream's messages have arrived. */
  onDuplicate(origin: number, { first }: SequenceRange): void {
    this.#arrivals.addDuplicate({ origin, sequence: first })
  }

  /**
   * Asks all nodes, including this one, about a published message. Returns the id that the resulting {@link
   * TracedEvent} will have.
   */
  trace(publication: MessageId, timeoutMs: number): number {
    const id = ++this.#lastNumber
    const { self } = this.#env
    const others = this.#peers.neighbors
    const end = this.#env.setTimer(timeoutMs, TIMER.end, id)
    const trace: Trace = {
      publication,
      silent: new Set(others),
      queue: [...others],
      round: 0,
      arrivals: [],
      noRecord: [],
      end,
    }
    this.#traces.set(id, trace)
    const own = this.#arrivals.find(publication)
    if (own === undefined) trace.noRecord.push(self)
    else trace.arrivals.push({ ...own, peer: self, errorMs: 0 })
    this.#env.setTimer(0, TIMER.ask, id)
    return id
  }

  /** Cancels a trace without emitting an event. */
  cancel(id: number): void {
    const trace = this.#traces.get(id)
    if (trace === undefined) return
    this.#env.clearTimer(trace.end)
    this.#traces.delete(id)
    for (const [number, request] of this.#requests) if (request.trace === id) this.#requests.delete(number)
  }

  start(): void {}

  onMessage(from: PeerId, message: TraceMessage): void {
    if (message.tag === TRACE_TAGS.request) this.#respond(from, message)
    else this.#onResponse(message)
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.ask) this.#sendBatch(key)
    else this.#finish(key)
  }

  onEvent(event: LayerEvent): void {
    if (event.type === 'lag') this.#lagMs += (event as LagEvent).ms
  }

  #now(): number {
    return this.#env.now() + this.#lagMs
  }

  /** Sends requests in small batches to avoid a burst of responses. Retries use a reliable connection. */
  #sendBatch(id: number): void {
    const trace = this.#traces.get(id)
    if (trace === undefined) return
    if (trace.silent.size === 0) return this.#finish(id)
    for (const peer of trace.queue.splice(0, BATCH_SIZE)) {
      if (trace.silent.has(peer)) this.#sendRequest(id, trace, peer)
    }
    const isRoundOver = trace.queue.length === 0
    if (isRoundOver) {
      trace.queue = [...trace.silent]
      trace.round++
    }
    this.#env.setTimer(isRoundOver ? RETRY_MS : BATCH_INTERVAL_MS, TIMER.ask, id)
  }

  #sendRequest(id: number, { publication, round }: Trace, peer: PeerId): void {
    const number = ++this.#lastNumber
    this.#requests.set(number, { trace: id, peer, sentAt: this.#now() })
    const { origin, sequence } = publication
    const request: TraceRequest = { tag: TRACE_TAGS.request, number, origin, sequence }
    this.#env.send(peer, request, round === 0 ? 'datagram' : 'connection')
  }

  #respond(to: PeerId, { number, ...publication }: TraceRequest): void {
    const known = this.#arrivals.find(publication)
    const arrival = known && { ...known, agoUs: Math.round(1000 * (this.#now() - known.at)) }
    const response: TraceResponse = { tag: TRACE_TAGS.response, number, arrival }
    this.#env.send(to, response, 'datagram')
  }

  #onResponse({ number, arrival }: TraceResponse): void {
    const request = this.#requests.get(number)
    const trace = request && this.#traces.get(request.trace)
    if (trace === undefined || request === undefined || !trace.silent.delete(request.peer)) return
    const { peer, sentAt } = request
    if (arrival === undefined) trace.noRecord.push(peer)
    else {
      const { agoUs, from, hops, duplicates } = arrival
      const errorMs = (this.#now() - sentAt) / 2
      trace.arrivals.push({ peer, from, hops, duplicates, errorMs, at: sentAt + errorMs - agoUs / 1000 })
    }
    if (trace.silent.size === 0) this.#finish(request.trace)
  }

  #finish(id: number): void {
    const trace = this.#traces.get(id)
    if (trace === undefined) return
    this.cancel(id)
    const { noRecord, silent } = trace
    const arrivals = trace.arrivals.map(({ at, ...arrival }) => ({ ...arrival, agoMs: this.#now() - at }))
    const event: TracedEvent = { type: 'traced', traceId: id, arrivals, noRecord, silent: [...silent] }
    this.#env.emit(event)
  }
}

/**
 * The number of trace requests sent at a time. With a larger batch, responses would queue up and inflate the measured
 * times.
 */
const BATCH_SIZE = 16
const BATCH_INTERVAL_MS = 5
const RETRY_MS = 500
