import type { PeerId } from 'hearsay/core'
import { type MessageId, type PubSubMessage, sizeOfMessage } from './messages.ts'

interface CacheEntry {
  readonly message: PubSubMessage
  /** The number of times each peer has requested the message. */
  readonly requests: Map<PeerId, number>
}

interface WindowEntry {
  readonly id: MessageId
  readonly topic: string
}

/**
 * Caches the messages of the last few heartbeats (gossipsub v1.0, "Message cache"). Peers can request any cached
 * message, but only the newest are announced. If the cache is full, the oldest messages are evicted.
 */
export class MessageCache {
  readonly #gossip: number
  readonly #maxBytes: number
  readonly #entries = new Map<MessageId, CacheEntry>()
  /** The cached messages, grouped into one window per heartbeat, newest first. */
  readonly #windows: WindowEntry[][]
  #bytes = 0

  /**
   * @param length - How long a message is kept, in heartbeats.
   * @param gossip - How long a message is announced, in heartbeats.
   */
  constructor(length: number, gossip: number, maxBytes: number) {
    this.#gossip = gossip
    this.#maxBytes = maxBytes
    this.#windows = Array.from({ length }, () => [])
  }

  get size(): number {
    return this.#entries.size
  }

  /** The approximate size of the cached messages, in bytes. */
  get bytes(): number {
    return this.#bytes
  }

  put(id: MessageId, message: PubSubMessage): void {
    if (this.#entries.has(id)) return
    this.#entries.set(id, { message, requests: new Map() })
    this.#windows[0]?.push({ id, topic: message.topic ?? '' })
    this.#bytes += sizeOfMessage(message)
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= this.#maxBytes) break
      this.#drop(oldest)
    }
  }

  get(id: MessageId): PubSubMessage | undefined {
    return this.#entries.get(id)?.message
  }

  /** Returns a cached message for `peer`, or `undefined`. Each peer gets the same message at most `limit` times. */
  take(id: MessageId, peer: PeerId, limit: number): PubSubMessage | undefined {
    const entry = this.#entries.get(id)
    if (entry === undefined) return undefined
    const requests = entry.requests.get(peer) ?? 0
    if (requests >= limit) return undefined
    entry.requests.set(peer, requests + 1)
    return entry.message
  }

  /** Returns the ids to announce for a topic, newest window first. */
  gossipIds(topic: string): MessageId[] {
    const ids: MessageId[] = []
    for (const window of this.#windows.slice(0, this.#gossip)) {
      for (const item of window) if (item.topic === topic && this.#entries.has(item.id)) ids.push(item.id)
    }
    return ids
  }

  /** Drops the oldest window. Called at each heartbeat. */
  shift(): void {
    for (const { id } of this.#windows.pop() ?? []) this.#drop(id)
    this.#windows.unshift([])
  }

  #drop(id: MessageId): void {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    this.#entries.delete(id)
    this.#bytes -= sizeOfMessage(entry.message)
  }
}
