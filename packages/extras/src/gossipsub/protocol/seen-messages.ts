import type { PeerId } from 'hearsay/core'
import type { MessageId } from './messages.ts'

/** The validation state of a received message. */
export interface Seen {
  state: 'undecided' | 'accepted' | 'rejected' | 'ignored'
  /** When the message was accepted, in milliseconds. */
  acceptedAt: number
  /** The peers that delivered the message, in order of arrival. The list's length is limited. */
  readonly via: PeerId[]
}

/**
 * Stores the ids of recently received messages, up to `maxEntries`. Ids expire in batches, so each id is kept for one
 * to two times `ttlMs`.
 */
export class SeenMessages {
  readonly #ttlMs: number
  readonly #maxEntries: number
  #current = new Map<MessageId, Seen>()
  #previous = new Map<MessageId, Seen>()
  #rotatedAt = 0

  constructor(ttlMs: number, maxEntries: number) {
    this.#ttlMs = ttlMs
    this.#maxEntries = maxEntries
  }

  get size(): number {
    return this.#current.size + this.#previous.size
  }

  get(id: MessageId): Seen | undefined {
    return this.#current.get(id) ?? this.#previous.get(id)
  }

  /** Adds a new message. */
  add(id: MessageId, via: PeerId, now: number): Seen {
    this.rotate(now)
    const seen: Seen = { state: 'undecided', acceptedAt: now, via: [via] }
    this.#current.set(id, seen)
    return seen
  }

  /** Starts a new batch of ids if the current batch is full or `ttlMs` old. Only the two newest batches are kept. */
  rotate(now: number): void {
    const isFull = this.#current.size >= this.#maxEntries >> 1
    if (!isFull && now - this.#rotatedAt < this.#ttlMs) return
    this.#previous = this.#current
    this.#current = new Map()
    this.#rotatedAt = now
  }
}

/** Maximum senders tracked per message. */
export const MAX_SENDERS = 64
