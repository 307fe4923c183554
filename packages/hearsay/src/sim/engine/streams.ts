import type { PeerId } from '../../core/env.ts'
import type { UndeliverableEvent } from '../../core/event.ts'
import type { Message, StreamRequest } from '../../core/message.ts'
import { RETRANSMIT_MS } from '../network/network.ts'
import { TRACE } from '../trace/recorder.ts'
import { EVENT, PARKED, msToTicks, TICKS_PER_MS } from './event-kind.ts'
import type { SendOrdinals } from './send-ordinals.ts'
import type { SimNode } from './sim-node.ts'
import type { World } from './world.ts'

/**
 * Simulates TCP exchanges. An exchange is one connection with one request and an optional reply. During a partition,
 * data is retransmitted until the dialer times out.
 */
export class Streams {
  readonly #world: World
  readonly #ordinals: SendOrdinals
  readonly #nodes: readonly SimNode[]
  readonly #exchanges = new Map<number, Exchange>()
  /** For each node, the requests that the node has read but not answered yet, oldest first. */
  readonly #pendingRequests = new Map<number, Exchange[]>()
  /** The exchange whose request is currently being handled. */
  #current: Exchange | undefined
  #lastId = 0

  constructor(world: World, ordinals: SendOrdinals, nodes: readonly SimNode[]) {
    this.#world = world
    this.#ordinals = ordinals
    this.#nodes = nodes
  }

  /** The number of unfinished exchanges. */
  get pending(): number {
    return this.#exchanges.size
  }

  /**
   * Sends `message` over a stream. If the receiver is waiting for a reply from `node`, sends the message as that reply.
   * Otherwise, opens a new stream.
   */
  send(node: SimNode, to: PeerId, message: Message): void {
    const waiting = expectsReply(message) ? undefined : this.#awaiting(node, to)
    if (waiting === undefined) this.#open(node, to, message)
    else this.#reply(waiting, message)
  }

  /** Handles the arrival of one part of an exchange: the connection attempt, the request or the reply. */
  arrive(id: number): void {
    const exchange = this.#exchanges.get(id)
    if (exchange === undefined) return
    if (exchange.leg === 'connect') this.#onConnect(exchange)
    else if (exchange.leg === 'request') this.#onRequest(exchange)
    else this.#onReturn(exchange)
  }

  /** Delivers an exchange's queued request or result to `node`. */
  read(id: number, node: SimNode): void {
    const exchange = this.#exchanges.get(id)
    if (exchange === undefined || this.#discardIfAbandoned(exchange)) return
    if (exchange.leg === 'request') this.#deliverRequest(exchange, node)
    else this.#finish(exchange, node)
  }

  /** Fails an exchange that has timed out. */
  onTimeout(id: number): void {
    const exchange = this.#exchanges.get(id)
    if (exchange !== undefined) this.#fail(exchange, `no response within ${this.#world.network.streamTimeoutMs} ms`)
  }

  /** Handles a process crash. Abandons the process's outbound exchanges and resets its inbound ones. */
  onCrash(node: SimNode, held: readonly number[]): void {
    for (const exchange of this.#exchanges.values()) if (exchange.from === node.index) exchange.isOpen = false
    for (const exchange of this.#pendingRequests.get(node.index) ?? []) this.#reset(exchange)
    this.#pendingRequests.delete(node.index)
    for (const id of held) this.#loseHeld(id)
  }

  #loseHeld(id: number): void {
    const exchange = this.#exchanges.get(id)
    if (exchange?.leg === 'request') this.#reset(exchange)
    else this.#exchanges.delete(id)
  }

  #open(node: SimNode, to: PeerId, message: Message): void {
    const [request, requestSize] = this.#encode(message)
    const exchange: Exchange = {
      id: ++this.#lastId,
      from: node.index,
      to,
      toProcess: 0,
      request,
      requestSize,
      wantsReply: expectsReply(message),
      leg: 'connect',
      sentTick: 0,
      isOpen: true,
      isReceived: false,
      timeout: 0,
      reply: undefined,
      replySize: 0,
      retryMs: RETRANSMIT_MS,
    }
    const due = this.#world.tick + msToTicks(this.#world.network.streamTimeoutMs)
    const parked = node.state === 'paused' ? PARKED : 0
    exchange.timeout = this.#world.scheduleOwned(due + parked, node.index, EVENT.streamTimeout, 0, exchange.id)
    this.#exchanges.set(exchange.id, exchange)
    this.#world.counters.streamsOpened++
    this.#record(TRACE['stream-opened'], node.index, to, message.tag, requestSize)
    this.#startLeg(exchange, 'connect', exchange.from, exchange.to)
  }

  #onConnect(exchange: Exchange): void {
    if (this.#discardIfAbandoned(exchange)) return
    if (this.#isBlocked(exchange.from, exchange.to) || this.#isBlocked(exchange.to, exchange.from)) {
      this.#retry(exchange)
      return
    }
    const target = this.#nodes[exchange.to]
    if (target === undefined || target.state === 'crashed') {
      this.#startLeg(exchange, 'refused', exchange.to, exchange.from)
      return
    }
    exchange.toProcess = target.processes
    const back = this.#delayTicks(exchange.to, exchange.from)
    this.#startLeg(exchange, 'request', exchange.from, exchange.to, back)
  }

  #onRequest(exchange: Exchange): void {
    const target = this.#nodes[exchange.to] as SimNode
    if (this.#discardIfAbandoned(exchange)) return
    if (!exchange.isReceived && this.#isBlocked(exchange.from, exchange.to)) this.#retry(exchange)
    else if (target.state === 'crashed' || target.processes !== exchange.toProcess) this.#reset(exchange)
    else {
      exchange.isReceived = true
      if (!exchange.wantsReply) this.#close(exchange) // the sender only learns that the remote machine received it
      if (!this.#mustWait(target, exchange)) this.#deliverRequest(exchange, target)
    }
  }

  #deliverRequest(exchange: Exchange, target: SimNode): void {
    exchange.leg = 'waiting'
    if (exchange.wantsReply) this.#awaitReply(target, exchange)
    else this.#exchanges.delete(exchange.id)
    this.#record(
      TRACE['stream-request'],
      exchange.to,
      exchange.from,
      exchange.request.tag,
      exchange.requestSize,
      exchange.sentTick,
    )
    this.#current = exchange.wantsReply ? exchange : undefined
    target.layer.onMessage(exchange.from as PeerId, exchange.request)
    this.#current = undefined
  }

  /** Handles a reply, refusal or reset that arrives at the dialer. */
  #onReturn(exchange: Exchange): void {
    const dialer = this.#nodes[exchange.from] as SimNode
    if (this.#discardIfAbandoned(exchange)) return
    if (!exchange.isReceived && this.#isBlocked(exchange.to, exchange.from)) this.#retry(exchange)
    else {
      exchange.isReceived = true
      if (!this.#mustWait(dialer, exchange)) this.#finish(exchange, dialer)
    }
  }

  #finish(exchange: Exchange, dialer: SimNode): void {
    if (exchange.leg === 'refused') this.#fail(exchange, 'the connection was refused')
    else if (exchange.leg === 'reset') this.#fail(exchange, 'the connection was reset')
    else {
      const reply = exchange.reply as Message
      this.#close(exchange)
      this.#exchanges.delete(exchange.id)
      this.#world.counters.streamsAnswered++
      this.#record(TRACE['stream-reply'], exchange.from, exchange.to, reply.tag, exchange.replySize, exchange.sentTick)
      dialer.layer.onMessage(exchange.to as PeerId, reply)
    }
  }

  /** Returns whether the node is unable to read now. If so, also queues the exchange at the node. */
  #mustWait(node: SimNode, exchange: Exchange): boolean {
    if (node.isBusy) node.hold(EVENT.stream, exchange.id)
    else if (node.isWaking) this.#world.schedule(this.#world.tick, node.index, EVENT.stream, exchange.id)
    else return false
    return true
  }

  #awaitReply(node: SimNode, exchange: Exchange): void {
    const known = this.#pendingRequests.get(node.index) ?? []
    const kept = known.length < MAX_PENDING_REQUESTS ? known : known.filter((other) => this.#retainIfOpen(other))
    kept.push(exchange)
    this.#pendingRequests.set(node.index, kept)
  }

  #retainIfOpen(exchange: Exchange): boolean {
    if (!exchange.isOpen) this.#exchanges.delete(exchange.id)
    return exchange.isOpen
  }

  /**
   * Returns the exchange in which `to` awaits a reply from `node`. If there are several, prefers the one that `node` is
   * handling now. Otherwise, returns the oldest.
   */
  #awaiting(node: SimNode, to: PeerId): Exchange | undefined {
    const pending = this.#pendingRequests.get(node.index)
    if (pending === undefined || pending.length === 0) return undefined
    const current = this.#current
    if (current !== undefined && current.from === to && pending.includes(current)) return current
    const toPeer = pending.filter((exchange) => exchange.from === to)
    return toPeer.find((exchange) => exchange.isOpen) ?? toPeer[0]
  }

  #reply(exchange: Exchange, message: Message): void {
    const pending = this.#pendingRequests.get(exchange.to) as Exchange[]
    pending.splice(pending.indexOf(exchange), 1)
    if (pending.length === 0) this.#pendingRequests.delete(exchange.to)
    const [reply, replySize] = this.#encode(message)
    if (!exchange.isOpen) {
      this.#exchanges.delete(exchange.id)
      return
    }
    exchange.reply = reply
    exchange.replySize = replySize
    this.#startLeg(exchange, 'reply', exchange.to, exchange.from)
  }

  #reset(exchange: Exchange): void {
    if (exchange.isOpen) this.#startLeg(exchange, 'reset', exchange.to, exchange.from)
    else this.#exchanges.delete(exchange.id)
  }

  /**
   * Discards an exchange that the dialer has abandoned, and returns whether it did. Keeps the exchange if its request
   * has already reached the remote machine.
   */
  #discardIfAbandoned(exchange: Exchange): boolean {
    if (exchange.isOpen || (exchange.leg === 'request' && exchange.isReceived)) return false
    this.#exchanges.delete(exchange.id)
    return true
  }

  #startLeg(exchange: Exchange, leg: Leg, from: number, to: number, after = 0): void {
    exchange.leg = leg
    exchange.sentTick = this.#world.tick + after
    exchange.isReceived = false
    exchange.retryMs = RETRANSMIT_MS
    const due = this.#world.tick + after + this.#sendingTicks(exchange, from) + this.#delayTicks(from, to)
    this.#world.schedule(due, to, EVENT.stream, exchange.id)
    if (leg === 'request') this.#world.onSend?.(from, to, exchange.request, (due - this.#world.tick) / TICKS_PER_MS)
  }

  #retry(exchange: Exchange): void {
    const at = exchange.leg === 'connect' || exchange.leg === 'request' ? exchange.to : exchange.from
    this.#world.schedule(this.#world.tick + msToTicks(exchange.retryMs), at, EVENT.stream, exchange.id)
    exchange.retryMs *= 2
  }

  #fail(exchange: Exchange, reason: string): void {
    const dialer = this.#nodes[exchange.from] as SimNode
    this.#close(exchange)
    if (exchange.leg === 'refused' || exchange.leg === 'reset') this.#exchanges.delete(exchange.id)
    this.#world.counters.streamsFailed++
    this.#record(TRACE['stream-failed'], exchange.from, exchange.to, exchange.request.tag, exchange.requestSize)
    const event: UndeliverableEvent = {
      type: 'undeliverable',
      to: exchange.to as PeerId,
      message: exchange.request,
      reason,
      refused: exchange.leg === 'refused',
    }
    dialer.layer.onEvent(event)
  }

  #close(exchange: Exchange): void {
    exchange.isOpen = false
    this.#world.cancelOwned(exchange.from, exchange.timeout)
  }

  #isBlocked(from: number, to: number): boolean {
    return this.#world.network.isBlocked(from as PeerId, to as PeerId, 'stream')
  }

  #delayTicks(from: number, to: number): number {
    const ordinal = this.#ordinals.next(from, this.#world.tick)
    return msToTicks(this.#world.network.streamDelay(from as PeerId, to as PeerId, this.#world.tick, ordinal))
  }

  /** Returns how many ticks the sender's network interface needs to transmit the exchange's current data. */
  #sendingTicks(exchange: Exchange, from: number): number {
    const size = exchange.leg === 'request' ? exchange.requestSize : exchange.leg === 'reply' ? exchange.replySize : 0
    return msToTicks(this.#world.network.sendingDelay(from as PeerId, this.#world.tick, size, 'stream'))
  }

  /** Counts a message. If the simulation has a codec, also encodes and decodes the message. */
  #encode(message: Message): readonly [Message, number] {
    const { wire, counters } = this.#world
    const bytes = wire?.encode(message)
    const size = bytes === undefined ? this.#world.sizeOf(message) : bytes.length
    counters.streamBytes += size
    counters.countTags(message)
    return [bytes === undefined || wire === undefined ? message : wire.decode(bytes), size]
  }

  #record(kind: number, node: number, peer: number, tag: number, size: number, sentTick = -1): void {
    this.#world.recorder.record(this.#world.tick, kind, node, peer, tag, size, sentTick)
  }
}

function expectsReply(message: StreamRequest): boolean {
  return message.expectsReply === true
}

/**
 * The number of unanswered incoming requests that triggers a cleanup. The cleanup discards each request whose sender
 * has stopped waiting.
 */
const MAX_PENDING_REQUESTS = 32

/** A phase of a stream exchange. Each phase is one simulation event. */
export type Leg = 'connect' | 'request' | 'waiting' | 'reply' | 'refused' | 'reset'

/** A simulated stream: a request and an optional reply. */
export interface Exchange {
  readonly id: number
  readonly from: number
  readonly to: number
  /**
   * How many times the accepting node had started when the connection was made. If that count has changed, the node has
   * restarted.
   */
  toProcess: number
  readonly request: Message
  readonly requestSize: number
  readonly wantsReply: boolean
  leg: Leg
  /** The tick at which the exchange's current phase started. */
  sentTick: number
  /** Whether the dialer is still waiting for the outcome. */
  isOpen: boolean
  /** Whether the data in flight has reached the remote machine. The remote process may not have read it yet. */
  isReceived: boolean
  /** The handle of the timeout event. */
  timeout: number
  reply: Message | undefined
  replySize: number
  /** The delay before the next retransmission across a partition, in milliseconds. */
  retryMs: number
}
