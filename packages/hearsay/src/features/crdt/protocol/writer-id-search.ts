import type { ReplicaSurvey } from './replica-survey.ts'
import type { CrdtReplicatorPorts } from './ports.ts'
import type { ValueSync } from './value-sync.ts'

/**
 * How long updates wait for a reusable writer id, once a peer or a disk could take them. A crash loses the waiting
 * updates, so the time allows only for syncing and borrowing an id nearby.
 */
const DRAFT_TIMEOUT_MS = 50
/**
 * The same limit for a closing replica, whose caller waits for the outcome. Short jobs can thus borrow an id across a
 * wide-area network.
 */
const CLOSING_TIMEOUT_MS = 3000
/** How long to wait for a peer. The wait is limited because the peer may have crashed. */
const PEER_TIMEOUT_MS = 1000
/**
 * The maximum number of times to ask one peer for a writer id. Asking again is useful, because the peer might have
 * received a spare id in the meantime.
 */
const MAX_REQUESTS = 4

/**
 * Borrows a spare writer id before the first update, if the first sync shows that the peers are too far away to lend one
 * while an update waits.
 */
export function borrowAhead(value: ValueSync, { members }: CrdtReplicatorPorts, syncMs: number): void {
  const { writerIds } = value.replica
  if (syncMs < DRAFT_TIMEOUT_MS || writerIds.holdsIds || writerIds.hasDraft) return
  const [lender] = writerIds.lenders().flatMap((replica) => members.peerOf(nodeOf(replica)) ?? [])
  if (lender !== undefined) value.requestWriterId(lender)
}

function nodeOf(replica: string): string {
  return replica.slice(0, replica.lastIndexOf('/'))
}

/**
 * Finds a writer id for this replica's unsent updates. It tries to borrow a spare id from another replica. If that
 * fails or times out, the updates are published under a new id.
 */
export class WriterIdSearch {
  readonly #value: ValueSync
  readonly #ports: CrdtReplicatorPorts
  readonly #newSearch: () => ReplicaSurvey
  /** The replicas that have been asked. */
  readonly #asked = new Map<string, { readonly sequence: number; readonly at: number; readonly count: number }>()
  #search: { readonly peers: ReplicaSurvey; readonly at: number } | undefined
  #startedAt: number | undefined
  #hasTimedOut = false

  /** @param previous - The search that the previous replica started. The new search inherits its deadline. */
  constructor(value: ValueSync, ports: CrdtReplicatorPorts, newSearch: () => ReplicaSurvey, previous?: WriterIdSearch) {
    this.#value = value
    this.#ports = ports
    this.#newSearch = newSearch
    this.#startedAt = previous && previous.#startedAt
  }

  /**
   * Asks peers for a writer id that this replica can reuse. If the search fails or times out, the replica publishes its
   * unsent updates under a new id.
   * @returns The time until the search times out.
   */
  step(now: number, isDurable: boolean): number {
    const { replica, knowsLenders, isClosing } = this.#value
    if (isDurable || this.#ports.members.neighbors.length > 0) this.#startedAt ??= now
    const leftMs = (this.#startedAt ?? Infinity) + (isClosing ? CLOSING_TIMEOUT_MS : DRAFT_TIMEOUT_MS) - now
    if (leftMs < 1 || (knowsLenders && !this.#askLenders(now))) replica.writerIds.publish()
    return leftMs
  }

  /** Returns whether an id may still arrive. */
  #askLenders(now: number): boolean {
    const lenders = this.#value.replica.writerIds.lenders()
    if (lenders.some((lender) => this.#ask(lender, now, MAX_REQUESTS))) return true
    if (lenders.length === 0 || this.#hasTimedOut) return false
    // The lenders are gone. Unless they crashed, a peer has their ids, and this replica has missed the transfer.
    this.#search ??= { peers: this.#newSearch(), at: now }
    const { peers, at } = this.#search
    peers.poll()
    const awaited = peers.found.filter(({ replica, pulled }) => pulled < peers.since && this.#ask(replica, now, 1))
    return awaited.length > 0 || (!peers.isComplete && now - at < PEER_TIMEOUT_MS)
  }

  /**
   * Asks a replica for a writer id. Each replica gets at most `maxCount` requests, one at a time. Returns whether a
   * response is expected.
   */
  #ask(replica: string, now: number, maxCount: number): boolean {
    const value = this.#value
    const id = this.#ports.members.peerOf(nodeOf(replica))
    if (id === undefined) return false
    const asked = this.#asked.get(replica)
    if (asked !== undefined) {
      const peer = value.peers.live.find((each) => each.id === id)
      if (peer === undefined) return false
      if (peer.fetched < asked.sequence) {
        const isLate = now - asked.at >= PEER_TIMEOUT_MS
        this.#hasTimedOut ||= isLate
        return !isLate
      }
      if (asked.count >= maxCount) return false
    }
    value.peers.add(id)
    this.#asked.set(replica, { sequence: value.nextSequence(), at: now, count: (asked?.count ?? 0) + 1 })
    value.requestWriterId(id)
    return true
  }
}
