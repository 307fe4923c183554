import type { PeerId } from '../../../core/env.ts'
import type { CrdtReplicatorPorts } from './ports.ts'
import { MAX_PEERS, type ValuePeer } from './value-peers.ts'
import type { ValueSync } from './value-sync.ts'

/** The number of queries that may be outstanding, which limits the connections that a short search opens. */
const MAX_OUTSTANDING = 4
/** A query no longer counts as outstanding after this time, and is repeated after twice this time. */
const QUERY_TIMEOUT_MS = 500
/** How long to wait for trackers in a large cluster: three wide-area round trips. */
const TRACKER_TIMEOUT_MS = 2000
/** How long to wait for a member that is not known to have the value open. Most crashes are detected sooner. */
const MEMBER_TIMEOUT_MS = 10_000

/**
 * Finds the current replicas of a value. In a small cluster it asks every member, and in a large one the peers that the
 * trackers list. Only responses to its own queries count, so it never relies on what a peer reported earlier.
 */
export class PeerSearch {
  /** The sequence number at which the search began. */
  readonly since: number
  readonly #value: ValueSync
  readonly #ports: CrdtReplicatorPorts
  readonly #now: () => number
  readonly #queriedAt = new Map<PeerId, number>()
  #joinedAt: number | undefined
  #lookedUpAt = Number.NEGATIVE_INFINITY

  constructor(value: ValueSync, ports: CrdtReplicatorPorts, now: () => number) {
    this.since = value.nextSequence()
    this.#value = value
    this.#ports = ports
    this.#now = now
  }

  /** The peers that have responded with a replica of the same type, those in this node's region first. */
  get found(): ValuePeer[] {
    return this.#value.peers.live.filter(
      ({ responded, problem }) => responded > this.since && problem?.cause !== 'type',
    )
  }

  /** Whether no further replica is to be expected. */
  get isComplete(): boolean {
    if (this.#joinedAt === undefined) return false
    const waitedMs = this.#now() - this.#joinedAt
    if (!this.#isSmallCluster && waitedMs < TRACKER_TIMEOUT_MS) return false
    return this.#unanswered(waitedMs < MEMBER_TIMEOUT_MS).length === 0
  }

  /** Sends the next queries. Call it for as long as more peers are needed. */
  poll(): void {
    const now = this.#now()
    if (this.#ports.hasJoined?.() ?? true) this.#joinedAt ??= now
    const needsLookup = !this.#isSmallCluster && now - (this.#joinedAt ?? now) < TRACKER_TIMEOUT_MS
    if (needsLookup && now - this.#lookedUpAt >= QUERY_TIMEOUT_MS) {
      this.#lookedUpAt = now
      this.#ports.rendezvous.lookup(this.#value.interest)
    }
    const ageOf = (peer: PeerId): number => now - (this.#queriedAt.get(peer) ?? Number.NEGATIVE_INFINITY)
    const unanswered = this.#unanswered(true)
    const outstanding = unanswered.filter((peer) => ageOf(peer) < QUERY_TIMEOUT_MS).length
    const due = [
      ...unanswered.filter((peer) => !this.#queriedAt.has(peer)),
      ...unanswered.filter((peer) => this.#queriedAt.has(peer) && ageOf(peer) >= 2 * QUERY_TIMEOUT_MS),
    ]
    for (const peer of due.slice(0, Math.max(0, MAX_OUTSTANDING - outstanding))) {
      this.#queriedAt.set(peer, now)
      this.#value.query(peer)
    }
    for (const peer of this.#queriedAt.keys()) if (!unanswered.includes(peer)) this.#queriedAt.delete(peer)
  }

  get #isSmallCluster(): boolean {
    return this.#ports.members.neighbors.length <= MAX_PEERS
  }

  #unanswered(includesMembers: boolean): PeerId[] {
    const { peers } = this.#value
    const members = includesMembers && this.#isSmallCluster ? this.#ports.members.neighbors : []
    const candidates = new Set([...peers.live.map(({ id }) => id), ...members])
    return [...candidates].filter((peer) => !peers.hasResponded(peer, this.since))
  }
}
