import type { PeerId } from 'hearsay/core'
import type { MessageId } from './messages.ts'

/**
 * Checks that peers deliver the messages that they announce (gossipsub v1.1, "Spam protection measures"). When this
 * node requests an announced message, it records the announcement as the peer's "promise". The promise is broken if no
 * peer delivers the message in time.
 */
export class GossipPromises {
  readonly #byId = new Map<MessageId, Map<PeerId, number>>()

  /** The number of promised messages that have not arrived yet. */
  get size(): number {
    return this.#byId.size
  }

  add(id: MessageId, peer: PeerId, due: number): void {
    const known = this.#byId.get(id)
    if (known !== undefined) {
      if (!known.has(peer) && known.size < MAX_PEERS) known.set(peer, due)
    } else if (this.#byId.size < MAX_PROMISES) this.#byId.set(id, new Map([[peer, due]]))
  }

  fulfill(id: MessageId): void {
    this.#byId.delete(id)
  }

  /** Removes the overdue promises. Returns how many promises each peer broke. */
  takeBroken(now: number): Map<PeerId, number> {
    const broken = new Map<PeerId, number>()
    for (const [id, peers] of this.#byId) {
      for (const [peer, due] of peers) {
        if (due > now) continue
        broken.set(peer, (broken.get(peer) ?? 0) + 1)
        peers.delete(peer)
      }
      if (peers.size === 0) this.#byId.delete(id)
    }
    return broken
  }

  /** Removes the promises of a departed peer. */
  forget(peer: PeerId): void {
    for (const peers of this.#byId.values()) peers.delete(peer)
  }
}

const MAX_PROMISES = 10_000
/** The maximum number of peers whose promises are tracked for one message. */
const MAX_PEERS = 64
