import { Fifo } from 'hearsay-common'
import type { MsgpackWriter } from 'hearsay-common/msgpack'
import type { PeerId } from '../core/env.ts'
import { invariant } from '../core/invariant.ts'
import type { Message } from '../core/message.ts'
import type { Envelope } from '../core/protocol.ts'
import type { Backpressure } from './backpressure.ts'
import { ClassScheduler } from './class-scheduler.ts'
import {
  CLASSES,
  classOf,
  FRAME,
  MAX_RECORD_BYTES,
  MESSAGE_COST,
  maxQueueBytes,
  type Outgoing,
  PACKET_QUEUE,
  WINDOW_BYTES,
  writeUint,
} from './frames.ts'
import type { SendBudget } from './memory-budgets.ts'

/** A queue that holds more bytes than this makes its senders wait. */
const HIGH_WATER_BYTES = 256 * 1024
/** The limit on unsent bytes for one peer. Control messages are exempt. */
const MAX_QUEUED_BYTES = 64 * 2 ** 20
/**
 * The maximum number of bytes in flight to one peer. This also limits the total size of the large messages that are
 * only partly sent.
 */
const MAX_IN_FLIGHT_BYTES = 32 * 2 ** 20
const MAX_QUEUED_PACKETS = 1024
/** The maximum bytes that one queue may write in a turn while other queues are waiting. */
const MAX_FRAGMENT_BYTES = 16_384
/**
 * The minimum size of a message fragment. This minimum avoids tiny frames, and ensures that a length prefix is never
 * split.
 */
const MIN_FRAGMENT_BYTES = 1024
const MAX_FRAME_HEADER_BYTES = 8
/** The limits on the messages that skip the queues: their number, and the size of each. Together they fit in one record. */
const MAX_DIRECT = { messages: 4, bytes: 8192 } as const

class SendQueue {
  readonly id: number
  readonly peer: PeerId
  readonly messages = new Fifo<Outgoing>()
  /** How many bytes of the first message have been written. */
  offset = 0
  queuedBytes = 0
  inFlightBytes = 0
  isScheduled = false

  constructor(id: number, peer: PeerId) {
    this.id = id
    this.peer = peer
  }
}

/**
 * Keeps the messages for one peer until they are sent, and implements the sender's side of flow control. Without a
 * backlog, a few small messages go straight into the next record. Classes, turns and budgets apply only to a backlog.
 */
export class SendQueues {
  readonly #peer: PeerId
  readonly #backpressure: Backpressure
  readonly #budget: SendBudget
  readonly #packets = new Fifo<Outgoing>()
  readonly #queues = new Map<number, SendQueue>()
  readonly #ready = new ClassScheduler<SendQueue>()
  /** The messages that skip the queues. There are none while any queue has a message. */
  #direct: Outgoing[] = []
  #packetBytes = 0
  #queuedBytes = 0
  #inFlightBytes = 0
  /**
   * The total size of the large messages that are partly written. A message is large if it exceeds the flow-control
   * window.
   */
  #largeBytes = 0
  #ignoresWindows = false

  constructor(peer: PeerId, backpressure: Backpressure, budget: SendBudget) {
    this.#budget = budget
    this.#peer = peer
    this.#backpressure = backpressure
  }

  /** Whether there is nothing to send. */
  get isEmpty(): boolean {
    return this.#queuedBytes === 0 && this.#packets.length === 0 && this.#direct.length === 0
  }

  /** Whether there is nothing to send, and the peer has confirmed all sent data. */
  get isIdle(): boolean {
    return this.isEmpty && this.#inFlightBytes === 0
  }

  /** Queues a message. Returns false if its queue is full. */
  add(outgoing: Outgoing): boolean {
    const isSmall = outgoing.size <= MAX_DIRECT.bytes && outgoing.queue !== PACKET_QUEUE
    const hasBacklog = this.#queuedBytes > 0 || this.#packets.length > 0 || this.#direct.length === MAX_DIRECT.messages
    if (isSmall && !hasBacklog) return this.#direct.push(outgoing) > 0
    this.#enqueueDirect()
    return this.#enqueue(outgoing)
  }

  /** They always fit, because each peer has an allowance of the budget. */
  #enqueueDirect(): void {
    if (this.#direct.length > 0) for (const outgoing of this.#direct.splice(0)) this.#enqueue(outgoing)
  }

  #enqueue(outgoing: Outgoing): boolean {
    const id = outgoing.queue
    if (id === PACKET_QUEUE) {
      if (this.#packets.length >= MAX_QUEUED_PACKETS || !this.#budget.admits(outgoing, this.#packetBytes)) return false
      this.#packets.push(outgoing)
      this.#packetBytes += outgoing.size
      this.#budget.add(outgoing)
      return true
    }
    const isControl = classOf(id) === CLASSES.control
    if (this.#queuedBytes > MAX_QUEUED_BYTES && !isControl) return false
    const queue = this.#queueOf(id)
    if (!this.#budget.admits(outgoing, isControl ? queue.queuedBytes : this.#queuedBytes)) return false
    if (queue.queuedBytes > maxQueueBytes((outgoing.message as Envelope).protocol)) return false
    queue.messages.push(outgoing)
    this.#budget.add(outgoing)
    this.#addQueued(queue, outgoing.size + MESSAGE_COST)
    this.#schedule(queue)
    return true
  }

  /** Appends frames to `record` until the record is full or nothing more may be sent. */
  fill(record: MsgpackWriter): void {
    if (this.#direct.length > 0 && this.#writeDirect(record)) return
    this.#enqueueDirect()
    for (let packet = this.#packets.first; packet !== undefined; packet = this.#packets.first) {
      if (packet.size > roomIn(record)) return
      record.byte(FRAME.packet)
      record.u16(packet.size)
      record.raw(packet.bytes)
      this.#packets.shift()
      this.#packetBytes -= packet.size
      this.#budget.remove(packet)
    }
    while (roomIn(record) >= MIN_FRAGMENT_BYTES) {
      const queue = this.#ready.next()
      if (queue === undefined) return
      if (this.#canSend(queue)) this.#writeFrame(queue, record)
      queue.isScheduled = false
      this.#schedule(queue)
    }
  }

  /**
   * Adds `bytes` of credit to a queue's flow-control window. Call it when the peer reports those bytes as delivered,
   * and then call {@link resume}.
   */
  credit(id: number, bytes: number): void {
    const queue = this.#queues.get(id)
    // the credit may include messages from an earlier connection
    if (queue !== undefined) this.#addInFlight(queue, -Math.min(bytes, queue.inFlightBytes))
  }

  /** Schedules the queues that are no longer blocked by a limit. */
  resume(): void {
    for (const queue of this.#queues.values()) this.#schedule(queue)
  }

  /** Turns off flow control. Used for the last write before the node closes. */
  ignoreWindows(): void {
    this.#ignoresWindows = true
    this.resume()
  }

  /**
   * Prepares for a new connection: resets the flow-control windows, and restarts partly written messages from their
   * beginning.
   */
  rewind(): void {
    for (const queue of this.#queues.values()) queue.offset = queue.inFlightBytes = 0
    this.#inFlightBytes = this.#largeBytes = 0
    this.resume()
  }

  /** Frees the queues that are not in use. */
  prune(): void {
    for (const queue of this.#queues.values()) {
      if (queue.queuedBytes === 0 && queue.inFlightBytes === 0) this.#queues.delete(queue.id)
    }
  }

  /** Unblocks the senders that are waiting, and returns the unsent messages. The object must not be used afterwards. */
  discard(): Message[] {
    this.#enqueueDirect()
    const queues = [...this.#queues.values()]
    for (const queue of queues) this.#backpressure.remove(queue)
    const unsent = [...this.#packets, ...queues.flatMap(({ messages }) => [...messages])]
    for (const outgoing of unsent) this.#budget.remove(outgoing)
    return unsent.map(({ message }) => message)
  }

  checkInvariants(): void {
    let queuedBytes = 0
    let inFlightBytes = 0
    for (const queue of this.#queues.values()) {
      for (const { size } of queue.messages) queuedBytes += size + MESSAGE_COST
      inFlightBytes += queue.inFlightBytes
      const willRun = queue.isScheduled || this.#inFlightBytes > 0
      invariant(willRun || !this.#canSend(queue), 'a send queue that may send is scheduled, or waits for credit')
    }
    const isExact = queuedBytes === this.#queuedBytes && inFlightBytes === this.#inFlightBytes
    invariant(isExact, "a peer's byte totals equal the sums of its send queues")
    const hasBacklog = this.#queuedBytes > 0 || this.#packets.length > 0
    invariant(!hasBacklog || this.#direct.length === 0, 'no message overtakes a backlog')
  }

  #queueOf(id: number): SendQueue {
    let queue = this.#queues.get(id)
    if (queue === undefined) this.#queues.set(id, (queue = new SendQueue(id, this.#peer)))
    return queue
  }

  /** Writes the direct messages, unless the record or a window may be too full for them. */
  #writeDirect(record: MsgpackWriter): boolean {
    const maxBytes = this.#direct.length * (MAX_DIRECT.bytes + MESSAGE_COST)
    if (roomIn(record) < maxBytes || this.#inFlightBytes + maxBytes > WINDOW_BYTES) return false
    for (const { queue, size, bytes } of this.#direct) {
      record.byte(FRAME.data)
      writeUint(record, queue)
      record.u16(bytes.length)
      record.raw(bytes)
      this.#addInFlight(this.#queueOf(queue), size + MESSAGE_COST)
    }
    this.#direct = []
    return true
  }

  #schedule(queue: SendQueue): void {
    if (queue.isScheduled || !this.#canSend(queue)) return
    queue.isScheduled = true
    this.#ready.add(queue, classOf(queue.id))
  }

  /**
   * Returns whether flow control lets a queue send. A queue is always allowed to finish a partly sent message, because
   * the receiver grants credit only for whole messages.
   */
  #canSend(queue: SendQueue): boolean {
    const size = queue.messages.first?.size
    if (size === undefined) return false
    if (queue.offset > 0 || this.#ignoresWindows) return true
    if (queue.inFlightBytes >= WINDOW_BYTES || this.#inFlightBytes >= MAX_IN_FLIGHT_BYTES) return false
    return size <= WINDOW_BYTES || this.#largeBytes === 0 || this.#largeBytes + size <= MAX_IN_FLIGHT_BYTES
  }

  #writeFrame(queue: SendQueue, record: MsgpackWriter): void {
    let room = this.#ready.isEmpty ? roomIn(record) : Math.min(roomIn(record), MAX_FRAGMENT_BYTES)
    record.byte(FRAME.data)
    writeUint(record, queue.id)
    record.u16(0)
    const start = record.length
    do room -= this.#writeFragment(queue, record, room)
    while (room >= MIN_FRAGMENT_BYTES && this.#canSend(queue))
    record.patchU16(start - 2, record.length - start)
  }

  /** Writes as much of a queue's first message as fits, and returns the number of bytes. */
  #writeFragment(queue: SendQueue, record: MsgpackWriter, room: number): number {
    const { bytes, size } = queue.messages.first as Outgoing
    const { offset } = queue
    const length = Math.min(room, bytes.length - offset)
    // a large message joins the bytes in flight only when it is complete, so that it does not block other queues
    const isLarge = size > WINDOW_BYTES
    if (offset === 0 && isLarge) this.#largeBytes += size
    else if (offset === 0) this.#addInFlight(queue, size + MESSAGE_COST)
    record.raw(length === bytes.length ? bytes : bytes.subarray(offset, offset + length))
    queue.offset += length
    if (queue.offset < bytes.length) return length
    queue.offset = 0
    this.#budget.remove(queue.messages.shift() as Outgoing)
    this.#addQueued(queue, -size - MESSAGE_COST)
    if (isLarge) {
      this.#largeBytes -= size
      this.#addInFlight(queue, size + MESSAGE_COST)
    }
    return length
  }

  #addQueued(queue: SendQueue, bytes: number): void {
    const wasCongested = queue.queuedBytes > HIGH_WATER_BYTES
    queue.queuedBytes += bytes
    this.#queuedBytes += bytes
    invariant(queue.queuedBytes > 0 === queue.messages.length > 0, 'a send queue counts bytes only for its messages')
    if (wasCongested !== queue.queuedBytes > HIGH_WATER_BYTES) this.#backpressure.set(queue, !wasCongested)
  }

  #addInFlight(queue: SendQueue, bytes: number): void {
    queue.inFlightBytes += bytes
    this.#inFlightBytes += bytes
    invariant(queue.inFlightBytes >= 0 && this.#inFlightBytes >= 0, 'only sent bytes are credited')
  }
}

/** The largest memberlist packet that fits in a record. */
export const MAX_PACKET_BYTES: number = MAX_RECORD_BYTES - MAX_FRAME_HEADER_BYTES

function roomIn(record: MsgpackWriter): number {
  return MAX_PACKET_BYTES - record.length
}
