import type { PeerId } from 'hearsay/core'
import type { MessageId } from './messages.ts'

/** The state of a peer, apart from its score. Counters are reset at each heartbeat. */
export interface Peer {
  readonly topics: Set<string>
  ihaves: number
  /** The number of ids requested from the peer. */
  requestedFrom: number
  /** The number of ids that the peer has requested. */
  requestedBy: number
  dontWants: number
  unknownGrafts: number
  /**
   * The message ids that the peer sent in IDONTWANT messages. The value is the heartbeat at which the entry expires.
   */
  readonly unwanted: Map<MessageId, number>
  /**
   * The topics that the peer wrongly believes this node subscribes to. The next heartbeat sends the peer a correction.
   */
  readonly corrections: Set<string>
  /** The topics for which this node's prune message to the peer was lost. */
  readonly lostPrunes: Set<string>
  /** Whether subscriptions and grafts must be re-sent to the peer, because an RPC was lost. */
  isStale: boolean
}

/** The neighbors and their subscriptions. */
export class PeerTable {
  readonly #peers = new Map<PeerId, Peer>()
  readonly #byTopic = new Map<string, Set<PeerId>>()

  get size(): number {
    return this.#peers.size
  }

  get(peer: PeerId): Peer | undefined {
    return this.#peers.get(peer)
  }

  [Symbol.iterator](): IterableIterator<[PeerId, Peer]> {
    return this.#peers[Symbol.iterator]()
  }

  /** Returns the peers subscribed to a topic. */
  subscribers(topic: string): ReadonlySet<PeerId> {
    return this.#byTopic.get(topic) ?? NO_PEERS
  }

  add(peer: PeerId): void {
    if (this.#peers.has(peer)) return
    this.#peers.set(peer, {
      topics: new Set(),
      ihaves: 0,
      requestedFrom: 0,
      requestedBy: 0,
      dontWants: 0,
      unknownGrafts: 0,
      unwanted: new Map(),
      corrections: new Set(),
      lostPrunes: new Set(),
      isStale: false,
    })
  }

  remove(peer: PeerId): void {
    for (const topic of this.#peers.get(peer)?.topics ?? []) this.#leave(peer, topic)
    this.#peers.delete(peer)
  }

  join(peer: PeerId, topic: string): void {
    this.#peers.get(peer)?.topics.add(topic)
    const peers = this.#byTopic.get(topic)
    if (peers === undefined) this.#byTopic.set(topic, new Set([peer]))
    else peers.add(peer)
  }

  leave(peer: PeerId, topic: string): void {
    this.#peers.get(peer)?.topics.delete(topic)
    this.#leave(peer, topic)
  }

  #leave(peer: PeerId, topic: string): void {
    const peers = this.#byTopic.get(topic)
    peers?.delete(peer)
    if (peers?.size === 0) this.#byTopic.delete(topic)
  }
}

const NO_PEERS: ReadonlySet<PeerId> = new Set()
