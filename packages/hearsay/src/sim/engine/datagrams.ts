import type { PeerId } from '../../core/env.ts'
import type { Message } from '../../core/message.ts'
import { TRACE } from '../trace/recorder.ts'
import { EVENT, msToTicks } from './event-kind.ts'
import { InFlightPool } from './in-flight-pool.ts'
import type { SendOrdinals } from './send-ordinals.ts'
import type { SimNode } from './sim-node.ts'
import type { World } from './world.ts'

/** Simulates datagrams from send to delivery. */
export class Datagrams {
  readonly #world: World
  readonly #ordinals: SendOrdinals
  readonly #inFlight = new InFlightPool()

  constructor(world: World, ordinals: SendOrdinals) {
    this.#world = world
    this.#ordinals = ordinals
  }

  /** The number of datagrams that are in flight or queued for a paused node. */
  get pending(): number {
    return this.#inFlight.size
  }

  /** Sends a datagram. The network may lose or duplicate it. */
  send(from: SimNode, to: PeerId, message: Message): void {
    const { network, counters, wheel, wire } = this.#world
    const bytes = wire?.encode(message)
    const size = bytes === undefined ? this.#world.sizeOf(message) : bytes.length
    counters.datagramsSent++
    counters.datagramBytes += size
    counters.countTags(message)
    const { now } = wheel
    const sending = network.sendingDelay(from.peer, now, size, 'datagram')
    const delay = network.datagramDelay(from.peer, to, now, this.#ordinals.next(from.index, now))
    const isLost = delay < 0 || sending < 0
    this.#world.onSend?.(from.index, to, message, isLost ? -1 : sending + delay)
    if (isLost) return this.#lose(from.index, to, message, size)
    this.#dispatch(from.index, to, message, this.#transmit(message, bytes, 'first'), size, sending + delay)
    const second = network.duplicateDelay(from.peer, to)
    if (second < 0) return
    counters.datagramsDuplicated++
    this.#dispatch(from.index, to, message, this.#transmit(message, bytes, 'second'), size, sending + second)
  }

  /** Handles the arrival of a datagram. `node` is undefined if no node has that address. */
  arrive(slot: number, at: number, node: SimNode | undefined): void {
    if (node?.isReady === true) this.read(slot, node)
    else if (node === undefined || node.state === 'crashed') this.drop(slot, at)
    else if (node.isBusy) {
      if (!node.hold(EVENT.datagram, slot)) this.drop(slot, at)
    } else this.#world.schedule(this.#world.tick, at, EVENT.datagram, slot) // deliver it after the pending lag event
  }

  /** Drops a datagram at its destination. */
  drop(slot: number, at: number): void {
    const size = this.#inFlight.sizeOf(slot)
    const from = this.#inFlight.senderOf(slot)
    this.#world.counters.datagramsDropped++
    this.#record(
      TRACE['datagram-dropped'],
      at,
      from,
      this.#inFlight.take(slot).tag,
      size,
      this.#inFlight.sentTickOf(slot),
    )
  }

  /** Delivers a datagram to a node's stack. */
  read(slot: number, node: SimNode): void {
    const from = this.#inFlight.senderOf(slot) as PeerId
    const size = this.#inFlight.sizeOf(slot)
    const message = this.#inFlight.take(slot)
    this.#world.counters.datagramsDelivered++
    this.#record(TRACE.datagram, node.index, from, message.tag, size, this.#inFlight.sentTickOf(slot))
    node.layer.onMessage(from, message)
  }

  /**
   * Returns the message as the receiver would decode it, including any corruption. Returns undefined if it cannot be
   * decoded.
   */
  #transmit(message: Message, bytes: Uint8Array | undefined, copy: 'first' | 'second'): Message | undefined {
    const { network, counters, wire } = this.#world
    const corrupting = network.corruptionRandom(copy)
    if (corrupting !== undefined) counters.datagramsCorrupted++
    if (bytes === undefined || wire === undefined) return corrupting === undefined ? message : undefined
    return corrupting === undefined ? wire.decode(bytes) : wire.decodeCorrupted(bytes, corrupting)
  }

  /** @param arriving - The message as the receiver decodes it, or undefined if decoding fails. */
  #dispatch(
    from: number,
    to: PeerId,
    sent: Message,
    arriving: Message | undefined,
    size: number,
    delayMs: number,
  ): void {
    if (arriving === undefined) return this.#lose(from, to, sent, size)
    const { wheel } = this.#world
    wheel.schedule(
      wheel.now + msToTicks(delayMs),
      to,
      EVENT.datagram,
      this.#inFlight.put(from, arriving, size, wheel.now),
    )
  }

  #lose(from: number, to: PeerId, message: Message, size: number): void {
    this.#world.counters.datagramsLost++
    this.#record(TRACE['datagram-lost'], from, to, message.tag, size)
  }

  #record(kind: number, node: number, peer: number, tag: number, size: number, sentTick = -1): void {
    this.#world.recorder.record(this.#world.tick, kind, node, peer, tag, size, sentTick)
  }
}
