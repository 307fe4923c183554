import type { PeerId } from '../../../core/env.ts'
import type { PeerSearch } from '../../../core/ports.ts'
import type { CrdtReplicatorPorts } from './ports.ts'
import type { ValuePeer } from './value-peers.ts'
import type { ValueSync } from './value-sync.ts'

/** The maximum number of unanswered queries at a time. The limit keeps a survey from opening many connections. */
const MAX_OUTSTANDING = 4
/** The query timeout, in milliseconds. An unanswered query is resent after twice this time. */
const QUERY_TIMEOUT_MS = 500

/**
 * Finds a value's replicas and asks each for its current status. Statuses received before the survey began are ignored.
 */
export class ReplicaSurvey {
  /** The sequence number at which the survey began. */
  readonly since: number
  readonly search: PeerSearch
  readonly #value: ValueSync
  readonly #ports: CrdtReplicatorPorts
  readonly #now: () => number
  readonly #queriedAt = new Map<PeerId, number>()

  constructor(value: ValueSync, ports: CrdtReplicatorPorts, now: () => number, maxAsked?: number) {
    this.since = value.nextSequence()
    this.search = ports.rendezvous.search(value.interest, maxAsked)
    this.#value = value
    this.#ports = ports
    this.#now = now
  }

  /** The peers that have responded with a replica of the same type. Peers in this node's region come first. */
  get found(): ValuePeer[] {
    return this.#value.peers.live.filter(
      ({ responded, problem }) => responded > this.since && problem?.cause !== 'type',
    )
  }

  /** The names of the members that might have a replica but cannot be queried. */
  get missing(): readonly string[] {
    return [...new Set([...this.search.missing, ...(this.#ports.incompatible?.() ?? [])])]
  }

  /** Whether the survey has found all replicas on live members. */
  get isComplete(): boolean {
    return (this.#ports.hasJoined?.() ?? true) && this.search.isOver && this.#unanswered.length === 0
  }

  /** Sends the queries that are due. Call it repeatedly until enough peers have been found. */
  poll(): void {
    const now = this.#now()
    if (this.#ports.hasJoined?.() ?? true) this.search.poll()
    const ageOf = (peer: PeerId): number => now - (this.#queriedAt.get(peer) ?? Number.NEGATIVE_INFINITY)
    const unanswered = this.#unanswered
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

  get #unanswered(): PeerId[] {
    const { members } = this.#ports
    return this.#value.peers.live.flatMap(({ id, responded }) =>
      responded > this.since || !members.includes(id) ? [] : id,
    )
  }
}
