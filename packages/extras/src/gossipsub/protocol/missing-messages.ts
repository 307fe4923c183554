import type { PeerId, TimerId } from 'hearsay/core'
import type { MessageId } from './messages.ts'

/** A message that was announced but has not arrived. */
export interface Missing {
  readonly id: MessageId
  readonly topic: string
  /** Peers that announced the message and have not been asked for it yet. */
  readonly announcers: PeerId[]
  timer: TimerId
}

/** Tracks a limited number of messages that were announced but have not arrived. */
export class MissingMessages {
  readonly #byId = new Map<MessageId, number>()
  readonly #byKey = new Map<number, Missing>()
  #lastKey = 0

  get size(): number {
    return this.#byKey.size
  }

  get(id: MessageId): Missing | undefined {
    return this.#byKey.get(this.#byId.get(id) ?? -1)
  }

  at(key: number): Missing | undefined {
    return this.#byKey.get(key)
  }

  /** Records that a peer has announced a missing message. Returns `false` if the message is not being tracked. */
  addAnnouncer(id: MessageId, peer: PeerId): boolean {
    const announcers = this.get(id)?.announcers
    if (announcers === undefined) return false
    if (announcers.length < MAX_ANNOUNCERS && !announcers.includes(peer)) announcers.push(peer)
    return true
  }

  /** Starts tracking a message and calls `startTimer` with its timer key. Does nothing when the set is full. */
  add(id: MessageId, topic: string, announcer: PeerId, startTimer: (key: number) => TimerId): void {
    if (this.#byKey.size >= MAX_MISSING) return
    const key = (this.#lastKey = (this.#lastKey + 1) % 0x40000000)
    this.#byId.set(id, key)
    this.#byKey.set(key, { id, topic, announcers: [announcer], timer: startTimer(key) })
  }

  /** Stops tracking a message that has arrived or timed out. */
  remove(id: MessageId): Missing | undefined {
    const key = this.#byId.get(id)
    if (key === undefined) return undefined
    const missing = this.#byKey.get(key)
    this.#byId.delete(id)
    this.#byKey.delete(key)
    return missing
  }
}

/** Maximum announcers tracked per message. */
const MAX_ANNOUNCERS = 16
/** Maximum missing messages tracked at once. */
const MAX_MISSING = 10_000
