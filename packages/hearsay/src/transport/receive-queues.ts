import { Fifo, type Steps, VarintReader, WireError } from 'hearsay-common'
import type { MsgpackWriter } from 'hearsay-common/msgpack'
import type { PeerId } from '../core/env.ts'
import { invariant } from '../core/invariant.ts'
import type { Protocol } from '../core/protocol.ts'
import type { DeliveryQueue } from './class-scheduler.ts'
import {
  classOf,
  FRAME,
  MAX_RECORD_BYTES,
  MESSAGE_COST,
  maxMessageBytes,
  maxQueueBytes,
  protocolOf,
  WINDOW_BYTES,
  writeUint,
} from './frames.ts'
import type { ReceiveAccount, ReceiveBudget } from './memory-budgets.ts'
import type { DeliveryLoop } from './scheduler.ts'

/** The maximum number of undelivered bytes per peer. A sender that obeys flow control never reaches this limit. */
const MAX_BUFFERED_BYTES = 128 * 2 ** 20
const MAX_QUEUES = 16_384
const MAX_CREDIT_FRAME_BYTES = 11
const NO_BYTES = new Uint8Array(0)
/**
 * If a buffer is at least this large, small messages are copied out of it. Without the copy, one small message would
 * keep the whole buffer in memory.
 */
const LARGE_BUFFER_BYTES = 16_384

/** The session that {@link ReceiveQueues} delivers to. */
export interface Recipient {
  readonly peer: PeerId
  /**
   * Returns whether the peer's messages may be delivered. If it returns false, the messages wait until `resume` or
   * `discard` is called.
   */
  mayDeliver(): boolean
  /**
   * Handles the single message in `reader`. If the work takes several steps, returns the steps for the caller to run.
   */
  deliver(protocol: Protocol, reader: VarintReader): Steps | undefined
  /** Called when a message is skipped, because its protocol is not mounted or the message is too large. */
  onSkipped(error: WireError): void
  /** Called when enough of the sender's bytes have been delivered to grant the sender a flow-control credit. */
  onCreditDue(): void
  /** Called when memory is available again. {@link ReceiveQueues.isWaiting} is now false. */
  onMemoryGranted(): void
}

/** A message that is still missing some of its fragments. */
interface PartialMessage {
  /**
   * The message's buffer, or undefined if the message is being skipped. The buffer stays shorter than `length` until
   * enough memory is granted.
   */
  bytes: Uint8Array | undefined
  /** The size of the whole message, including its length prefix. */
  readonly length: number
  readonly cost: number
  filled: number
}

/** One connection's incomplete messages, by queue id. */
export type PartialMessages = Map<number, PartialMessage>

class ReceiveQueue implements DeliveryQueue {
  readonly id: number
  readonly protocol: Protocol | undefined
  /** The received data. Each batch holds one or more complete, length-prefixed messages. */
  readonly batches: Fifo<Uint8Array> = new Fifo()
  readonly #owner: ReceiveQueues
  /** The read position in the first batch. */
  offset = 0
  bufferedBytes = 0
  /** The number of bytes that have been delivered, but not yet acknowledged to the sender. */
  creditBytes = 0
  /** The message being delivered, if its delivery takes several steps. Later messages wait for it. */
  slow: { readonly steps: Steps; readonly cost: number } | undefined
  isScheduled = false
  trafficClass: number

  constructor(id: number, protocol: Protocol | undefined, owner: ReceiveQueues) {
    this.id = id
    this.protocol = protocol
    this.#owner = owner
    this.trafficClass = classOf(id)
  }

  get isEmpty(): boolean {
    return this.batches.length === 0 && this.slow === undefined
  }

  deliverNext(): number {
    return this.#owner.deliverFrom(this)
  }
}

/** Holds the messages from one peer until they are delivered. Also implements the receiving side of flow control. */
export class ReceiveQueues implements ReceiveAccount {
  needed = 0
  granted = 0
  readonly #recipient: Recipient
  readonly #protocols: ReadonlyMap<number, Protocol>
  readonly #loop: DeliveryLoop
  readonly #budget: ReceiveBudget
  readonly #queues = new Map<number, ReceiveQueue>()
  #bufferedBytes = 0
  #creditBytes = 0

  constructor(
    recipient: Recipient,
    protocols: ReadonlyMap<number, Protocol>,
    loop: DeliveryLoop,
    budget: ReceiveBudget,
  ) {
    this.#recipient = recipient
    this.#protocols = protocols
    this.#loop = loop
    this.#budget = budget
  }

  /** Whether reading from the peer must pause until memory is available for its messages. */
  get isWaiting(): boolean {
    return this.needed > this.granted
  }

  /** Whether everything has been delivered. */
  get isEmpty(): boolean {
    return this.#bufferedBytes === 0
  }

  /** Whether this node owes the sender flow-control credit for delivered bytes. */
  get owesCredit(): boolean {
    return this.#creditBytes > 0
  }

  /**
   * Adds the contents of a data frame to queue `id`. The frame can start and end in the middle of a message. Returns
   * whether it has kept a view of `data`.
   * @throws WireError if the frame is malformed or the peer ignores flow control
   */
  add(id: number, data: Uint8Array, partials: PartialMessages): boolean {
    const queue = this.#queues.get(id) ?? this.#open(id)
    if (this.isEmpty && this.#deliverAtOnce(queue, data)) return true
    const start = this.#continue(queue, data, partials)
    const reader = new VarintReader(data, start)
    let end = start
    let size = 0
    let batchCost = 0
    while (end < data.length) {
      size = reader.next()
      if (!(size > 0 && size < 2 ** 30)) throw new WireError('ERR_MALFORMED', 'invalid message length')
      if (reader.at + size > data.length) break
      batchCost += size + MESSAGE_COST
      end = reader.at += size
    }
    const whole = end > start ? compact(end - start === data.length ? data : data.subarray(start, end)) : undefined
    if (whole !== undefined) {
      this.#reserve(queue, batchCost)
      this.#push(queue, whole)
    }
    const isKept = whole !== undefined && whole.buffer === data.buffer
    if (end === data.length) return isKept
    const length = reader.at - end + size
    const isAccepted = this.#accepts(queue, size)
    const cost = size + MESSAGE_COST
    this.#reserve(queue, isAccepted ? cost : MESSAGE_COST)
    partials.set(id, { bytes: isAccepted ? NO_BYTES : undefined, length, cost, filled: 0 })
    this.#continue(queue, data.subarray(end), partials)
    return isKept
  }

  /** Frees the incomplete messages of a connection that has closed. */
  abandon(partials: PartialMessages): void {
    for (const [id, { bytes, cost }] of partials) {
      const queue = this.#queues.get(id)
      invariant(queue !== undefined, 'a receive queue lasts as long as its incomplete message')
      this.#addBuffered(queue, bytes === undefined ? -MESSAGE_COST : -cost)
    }
    partials.clear()
  }

  onGranted(): void {
    this.#recipient.onMemoryGranted()
  }

  /** Appends credit frames to `record` for as long as they fit. */
  writeCredit(record: MsgpackWriter): void {
    for (const queue of this.#queues.values()) {
      if (record.length + MAX_CREDIT_FRAME_BYTES > MAX_RECORD_BYTES) return
      if (queue.creditBytes === 0) continue
      record.byte(FRAME.credit)
      writeUint(record, queue.id)
      writeUint(record, Math.min(queue.creditBytes, 2 ** 30))
      this.#creditBytes -= queue.creditBytes
      queue.creditBytes = 0
    }
  }

  /** Resumes delivery after `mayDeliver` has returned false. */
  resume(): void {
    for (const queue of this.#queues.values()) this.#schedule(queue)
  }

  /** Drops all complete messages, and returns their number. */
  discard(): number {
    let count = 0
    for (const queue of this.#queues.values()) {
      if (queue.slow !== undefined) count++
      this.#endSlow(queue)
      for (; queue.batches.length > 0; count++) this.#take(queue)
    }
    return count
  }

  /** Frees the unused queues. Returns true if no queues remain. */
  prune(): boolean {
    for (const queue of this.#queues.values()) {
      if (queue.bufferedBytes === 0 && queue.creditBytes === 0) this.#queues.delete(queue.id)
    }
    return this.#queues.size === 0
  }

  /** Delivers the first message of `queue`, and returns its size. */
  deliverFrom(queue: ReceiveQueue): number {
    queue.isScheduled = false
    if (queue.isEmpty || !this.#recipient.mayDeliver()) return 0
    if (queue.slow !== undefined) {
      this.#schedule(queue)
      const step = queue.slow.steps.next()
      if (step.done === true) this.#endSlow(queue)
      else if (step.value === true) this.#loop.markRequested()
      return 0
    }
    const before = queue.bufferedBytes
    const reader = this.#take(queue)
    this.#schedule(queue)
    const size = before - queue.bufferedBytes - MESSAGE_COST
    this.#deliver(queue, reader, size)
    return size
  }

  /** Delivers a frame that is exactly one message, unless the node has a backlog. Returns whether it has. */
  #deliverAtOnce(queue: ReceiveQueue, data: Uint8Array): boolean {
    const prefix = new VarintReader(data)
    const size = prefix.next()
    if (!(size > 0) || prefix.at + size !== data.length) return false
    const sender = this.#loop.idleSender(this.#recipient.peer)
    if (sender === undefined || !this.#recipient.mayDeliver()) return false
    const startedAt = this.#loop.begin(queue)
    this.#addCredit(queue, size + MESSAGE_COST)
    this.#deliver(queue, new VarintReader(compact(data), prefix.at), size)
    this.#loop.end(sender, startedAt)
    return true
  }

  #deliver(queue: ReceiveQueue, reader: VarintReader, size: number): void {
    const steps = this.#accepts(queue, size) ? this.#recipient.deliver(queue.protocol as Protocol, reader) : undefined
    if (steps === undefined) return
    queue.slow = { steps, cost: size }
    this.#addBuffered(queue, size)
    this.#schedule(queue)
  }

  /** @param isHeld - Whether the recipient will call {@link resume} or {@link discard} later. */
  checkInvariants(isHeld: boolean, connections: readonly { readonly partials: PartialMessages | undefined }[]): void {
    let bufferedBytes = 0
    for (const queue of this.#queues.values()) {
      bufferedBytes += queue.bufferedBytes
      const isInUse = !queue.isEmpty || connections.some(({ partials }) => partials?.has(queue.id))
      invariant(isInUse === queue.bufferedBytes > 0, 'a receive queue reserves memory only for its messages')
      invariant(queue.isEmpty || queue.isScheduled || isHeld, 'a received message is scheduled for delivery, or held')
    }
    invariant(bufferedBytes === this.#bufferedBytes, "a peer's byte total equals the sum of its receive queues")
  }

  #endSlow(queue: ReceiveQueue): void {
    if (queue.slow !== undefined) this.#addBuffered(queue, -queue.slow.cost)
    queue.slow = undefined
  }

  #open(id: number): ReceiveQueue {
    if (!(id < 2 ** 30) || this.#queues.size >= MAX_QUEUES) throw new WireError('ERR_TOO_LARGE', 'too many queues')
    const queue = new ReceiveQueue(id, this.#protocols.get(protocolOf(id)), this)
    this.#queues.set(id, queue)
    return queue
  }

  #accepts({ id, protocol }: ReceiveQueue, size: number): boolean {
    if (protocol !== undefined && size <= maxMessageBytes(protocol)) return true
    this.#recipient.onSkipped(
      protocol === undefined
        ? new WireError('ERR_MALFORMED', `protocol ${protocolOf(id)} is not mounted on this node`)
        : new WireError('ERR_TOO_LARGE', `${size} bytes exceeds the limit of protocol "${protocol.name}"`),
    )
    return false
  }

  /**
   * Appends bytes from `data` to the queue's incomplete message, if there is one. Returns the number of bytes consumed.
   */
  #continue(queue: ReceiveQueue, data: Uint8Array, partials: PartialMessages): number {
    const partial = partials.get(queue.id)
    if (partial === undefined) return 0
    const length = Math.min(partial.length - partial.filled, data.length)
    const filled = partial.filled + length
    if (partial.bytes !== undefined && filled > partial.bytes.length) {
      const grown = new Uint8Array(this.isWaiting ? Math.min(partial.length, 2 * filled) : partial.length)
      grown.set(partial.bytes)
      partial.bytes = grown
    }
    partial.bytes?.set(data.subarray(0, length), partial.filled)
    partial.filled = filled
    if (filled < partial.length) return length
    partials.delete(queue.id)
    if (partial.bytes === undefined) {
      this.#addBuffered(queue, -MESSAGE_COST)
      this.#addCredit(queue, partial.cost)
    } else this.#push(queue, partial.bytes)
    return length
  }

  #push(queue: ReceiveQueue, batch: Uint8Array): void {
    queue.batches.push(batch)
    this.#schedule(queue)
  }

  #schedule(queue: ReceiveQueue): void {
    if (queue.isScheduled || queue.isEmpty) return
    queue.isScheduled = true
    this.#loop.add(queue, this.#recipient.peer)
  }

  /** Removes the first message and returns a reader for it. */
  #take(queue: ReceiveQueue): VarintReader {
    const batch = queue.batches.first as Uint8Array
    const prefix = new VarintReader(batch, queue.offset)
    const size = prefix.next()
    const end = prefix.at + size
    queue.offset = end < batch.length ? end : 0
    if (queue.offset === 0) queue.batches.shift()
    this.#addBuffered(queue, -size - MESSAGE_COST)
    this.#addCredit(queue, size + MESSAGE_COST)
    return new VarintReader(batch, prefix.at, end)
  }

  /** Reserves memory for a queue. Throws if the peer has buffered far more data than flow control allows. */
  #reserve(queue: ReceiveQueue, bytes: number): void {
    const limit = queue.protocol === undefined ? 2 * WINDOW_BYTES : 2 * maxQueueBytes(queue.protocol)
    if (queue.bufferedBytes > limit || this.#bufferedBytes > MAX_BUFFERED_BYTES)
      throw new WireError('ERR_TOO_LARGE', 'the peer ignores flow control')
    this.#addBuffered(queue, bytes)
  }

  #addBuffered(queue: ReceiveQueue, bytes: number): void {
    queue.bufferedBytes += bytes
    this.#bufferedBytes += bytes
    invariant(queue.bufferedBytes >= 0, 'a receive queue frees only what it has reserved')
    this.#budget.request(this, this.#bufferedBytes)
  }

  #addCredit(queue: ReceiveQueue, bytes: number): void {
    queue.creditBytes += bytes
    this.#creditBytes += bytes
    if (this.#creditBytes >= WINDOW_BYTES / 4) this.#recipient.onCreditDue()
  }
}

function compact(view: Uint8Array): Uint8Array {
  const { byteLength } = view.buffer
  return byteLength >= LARGE_BUFFER_BYTES && 4 * view.length < byteLength ? view.slice() : view
}
