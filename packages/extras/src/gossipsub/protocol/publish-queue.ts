import type { PeerId } from 'hearsay/core'
import { type PubSubMessage, sizeOfMessage } from './messages.ts'

interface QueuedMessage {
  readonly message: PubSubMessage
  readonly until: number
  /** The peers that the message has been sent to. */
  readonly sentTo: Set<PeerId>
}

/**
 * Holds this node's published messages while their topic has no subscribers. Each message goes to the first few
 * subscribers that appear. Messages expire after a TTL. If the queue is full, the oldest messages are evicted.
 */
export class PublishQueue {
  readonly #ttlMs: number
  readonly #maxBytes: number
  readonly #maxRecipients: number
  readonly #queue: QueuedMessage[] = []
  #bytes = 0

  /** @param maxRecipients - A message is dequeued once it has been sent to this many peers. */
  constructor(ttlMs: number, maxBytes: number, maxRecipients: number) {
    this.#ttlMs = ttlMs
    this.#maxBytes = maxBytes
    this.#maxRecipients = maxRecipients
  }

  get size(): number {
    return this.#queue.length
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Queues a message. Returns `false` if it is too large or queueing is disabled. */
  enqueue(message: PubSubMessage, now: number): boolean {
    const size = sizeOfMessage(message)
    if (size > this.#maxBytes || this.#ttlMs === 0) return false
    while (this.#bytes + size > this.#maxBytes) this.#removeAt(0)
    this.#queue.push({ message, until: now + this.#ttlMs, sentTo: new Set() })
    this.#bytes += size
    return true
  }

  /** Returns the queued messages to send to a new subscriber. No peer gets the same message twice. */
  takeFor(peer: PeerId, topic: string, now: number): PubSubMessage[] {
    const messages: PubSubMessage[] = []
    for (let i = 0; i < this.#queue.length; i++) {
      const { message, until, sentTo } = this.#queue[i] as QueuedMessage
      if (message.topic !== topic || sentTo.has(peer)) continue
      if (until > now) messages.push(message)
      sentTo.add(peer)
      if (until <= now || sentTo.size >= this.#maxRecipients) this.#removeAt(i--)
    }
    return messages
  }

  /** Removes expired messages. */
  expire(now: number): void {
    while (this.#queue[0] !== undefined && this.#queue[0].until <= now) this.#removeAt(0)
  }

  #removeAt(index: number): void {
    const [removed] = this.#queue.splice(index, 1)
    if (removed !== undefined) this.#bytes -= sizeOfMessage(removed.message)
  }
}
