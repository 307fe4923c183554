import { BoundedMap } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import type { ValueProblem } from './events.ts'
import type { ValueDigest, ValueHeader } from './messages.ts'
import type { CrdtReplicatorPorts } from './ports.ts'

/** The number of peers that are remembered for an idle value. */
const MAX_PEERS = 32
/**
 * The maximum number of peers tracked between calls to `trim`. With a low limit, a search for replicas could evict the
 * peers that it has found. The search would then never finish.
 */
const MAX_ACTIVE_PEERS = 1024

/**
 * The local replica's view of one peer's replica. All sequence numbers in this class were issued by the local
 * replica.
 */
export class ValuePeer {
  readonly id: PeerId
  /** The peer's replica id, or the empty string until it has sent a message. */
  replica = ''
  isSynced = false
  canTakeOver = false
  isDurable = false
  hasDraft = false
  /** Whether the peer had unpublished updates when this replica last fetched the peer's state. */
  isDraftMissing = false
  /** Whether this replica had unpublished updates at the time of the peer's last fetch. */
  awaitsDraft = false
  /** The sequence number of the latest request that the peer has responded to. */
  responded = 0
  /** The sequence number of the last request that brought this replica fully up to date with the peer. */
  pulled = 0
  /** The sequence number of the latest state summary that the peer has answered with a delta. */
  fetched = 0
  /** The peer has confirmed that it has this replica's state up to this local sequence number. */
  confirmed = 0
  /** The number of exchanges started with the peer since the last successful exchange. */
  tries = 0
  /** The earliest time for another exchange. */
  retryAt = 0
  /** When the delta that was requested from the peer is due. The request is not repeated before this time. */
  expectsDeltaUntil = 0
  /**
   * The peer's digest, if this replica has postponed its answer. The replica answers after the peer's pending delta
   * arrives.
   */
  deferredDigest: ValueDigest | undefined
  problem: ValueProblem | undefined

  constructor(id: PeerId) {
    this.id = id
  }

  /** Records the response to the request with a sequence number. The peer's disk may have recovered since an earlier one. */
  onResponse(sequence: number, canTakeOver: boolean): void {
    if (sequence <= this.responded) return
    this.responded = sequence
    this.canTakeOver = canTakeOver
  }

  endExchange(): void {
    this.tries = 0
    this.retryAt = 0
  }
}

/** The peers that have one value open. */
export class ValuePeers {
  readonly #ports: CrdtReplicatorPorts
  readonly #peers = new BoundedMap<PeerId, ValuePeer>(MAX_ACTIVE_PEERS)
  #departures = 0

  constructor(ports: CrdtReplicatorPorts) {
    this.#ports = ports
  }

  /** The peers that are currently members. Peers in this node's region come first. */
  get live(): ValuePeer[] {
    const live = [...this.#peers.values()].filter(({ id }) => this.#ports.rendezvous.includes(id))
    return live.sort((a, b) => Number(this.isNearby(b)) - Number(this.isNearby(a)))
  }

  /** A counter that increases whenever a peer leaves the cluster or closes the value. */
  get departures(): number {
    return this.#departures
  }

  isNearby({ id }: ValuePeer): boolean {
    return this.#ports.isNearby?.(id) ?? true
  }

  /** Adds a peer that a rendezvous tracker has reported for this value. */
  add(id: PeerId): void {
    if (!this.#peers.has(id)) this.#peers.set(id, new ValuePeer(id))
  }

  /**
   * Updates a peer's record from its message header. If the peer's replica id has changed, all earlier information
   * about the peer is discarded.
   */
  update(id: PeerId, { replica, isSynced, canTakeOver, isDurable, hasDraft }: ValueHeader): ValuePeer {
    const known = this.#peers.get(id)
    const peer = known !== undefined && [replica, ''].includes(known.replica) ? known : new ValuePeer(id)
    if (peer.replica !== replica) peer.canTakeOver = true
    peer.replica = replica
    peer.isDurable = isDurable
    peer.hasDraft = hasDraft
    // Messages of different traffic classes overtake each other, so only a newer response can restore `canTakeOver`.
    peer.isSynced ||= isSynced
    peer.canTakeOver &&= canTakeOver
    this.#peers.set(id, peer)
    return peer
  }

  onNotOpen(id: PeerId): void {
    if (this.#peers.get(id)?.replica) this.#departures++
    this.#peers.delete(id)
  }

  /** Call when messages to or from a peer may have been lost. */
  onConnectionLost(id: PeerId): void {
    const peer = this.#peers.get(id)
    if (peer !== undefined) peer.expectsDeltaUntil = 0
  }

  /** Clears the retry delays, so that failed exchanges can be retried immediately. */
  resetRetries(): void {
    for (const peer of this.#peers.values()) {
      if (peer.problem === undefined || peer.problem.cause === 'type') continue
      peer.problem = undefined
      peer.endExchange()
    }
  }

  /**
   * Removes peers until at most {@link MAX_PEERS} remain. Former members are removed first, and then the oldest peers.
   */
  trim(): void {
    const ids = [...this.#peers.keys()]
    const gone = ids.filter((id) => !this.#ports.rendezvous.includes(id))
    for (const id of [...gone, ...ids]) if (this.#peers.size > MAX_PEERS) this.#peers.delete(id)
  }

  /**
   * Handles a member's departure. The peer's address is kept, so that the replicas find each other as soon as a
   * partition ends.
   */
  onMemberGone(id: PeerId): void {
    if (!this.#peers.has(id)) return
    this.#peers.set(id, new ValuePeer(id))
    this.#departures++
  }
}

/** Returns the peer with the fewest unfinished exchanges. In a tie, the first peer wins. `peers` must not be empty. */
export function withFewestTries(peers: readonly ValuePeer[]): ValuePeer {
  return peers.reduce((best, peer) => (peer.tries < best.tries ? peer : best))
}
