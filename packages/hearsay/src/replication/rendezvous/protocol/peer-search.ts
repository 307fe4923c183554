import type { Channel, PeerId } from '../../../core/env.ts'
import type { Peers, PeerSearch } from '../../../core/ports.ts'
import type { RendezvousAnswer } from './messages.ts'

/** How many members a search queries in its first batch. Each further batch is twice as large. */
const FIRST_BATCH = 4
const MAX_BATCH = 128
/** How long to wait for the answers to a batch of queries before sending the next batch. */
const BATCH_TIMEOUT_MS = 250
/** The delay before a member is asked again. It doubles with each try. */
const RETRY_MS = 500
const MAX_RETRY_MS = 4000
/**
 * If the cluster has more members than this, a search tries datagrams first, to avoid opening a connection to every
 * member.
 */
export const MAX_CONNECTED = 32
const DATAGRAM_TRIES = 3

/** The interface that a search needs from the rendezvous layer. */
export interface SearchHost {
  readonly self: PeerId
  readonly name: string
  readonly members: Peers
  now(): number
  /** Returns a number that changes whenever a member is added or removed. */
  revision(): number
  /** Sends a query to a member. The answer must be passed to {@link MemberSweep.onAnswer} with the same `round`. */
  ask(member: PeerId, round: number, channel: Channel): void
}

/**
 * Asks every live member, including this node, whether it has a given interest (a rendezvous key). This is slower than
 * a tracker lookup, but can prove that no member has the interest.
 */
export class MemberSweep implements PeerSearch {
  readonly #host: SearchHost
  readonly #maxAsked: number
  /** The members that this search has yet to query. Each maps to the time of the next attempt. */
  readonly #pending = new Map<PeerId, { dueAt: number; tries: number }>()
  readonly #answered = new Set<PeerId>()
  readonly #holders = new Set<PeerId>()
  /** Maps each member that has answered to the unreachable members that its answer listed. */
  readonly #witnesses = new Map<PeerId, readonly string[]>()
  readonly #batch = new Set<PeerId>()
  #batchSize = FIRST_BATCH
  #batchEndsAt = 0
  #round = 0
  #revision = -1

  constructor(host: SearchHost, maxAsked: number) {
    this.#host = host
    this.#maxAsked = maxAsked
  }

  get isOver(): boolean {
    this.#refresh()
    return this.#pending.size === this.#witnesses.size
  }

  get holders(): readonly PeerId[] {
    return [...this.#holders]
  }

  get missing(): readonly string[] {
    return [...new Set([...this.#witnesses.values()].flat())].sort()
  }

  poll(): void {
    this.#refresh()
    const { self, members } = this.#host
    const now = this.#host.now()
    if (this.#batch.size > 0 && now < this.#batchEndsAt) return
    this.#batch.clear()
    this.#batchEndsAt = now + BATCH_TIMEOUT_MS
    const due = [...this.#pending].filter(([, { dueAt }]) => dueAt <= now).sort(([, a], [, b]) => a.tries - b.tries)
    for (const [member, query] of due.slice(0, this.#batchSize)) {
      const isConnected = members.neighbors.length <= MAX_CONNECTED || query.tries >= DATAGRAM_TRIES
      query.dueAt = now + Math.min(MAX_RETRY_MS, RETRY_MS << Math.min(query.tries++, 8))
      if (member !== self) this.#batch.add(member)
      this.#host.ask(member, this.#round, isConnected ? 'connection' : 'datagram')
    }
    if (due.length > 0) this.#batchSize = Math.min(MAX_BATCH, 2 * this.#batchSize)
  }

  /** Handles a member's answer. Returns whether to notify the code that started the search. */
  onAnswer(from: PeerId, { round, isInterested, hasState, names }: RendezvousAnswer): boolean {
    this.#refresh()
    if (round !== this.#round || !this.#pending.has(from)) return false
    const { self, name: ownName, members } = this.#host
    const missing = names.filter((name) => name !== ownName && members.peerOf(name) === undefined)
    this.#batch.delete(from)
    this.#answered.add(from)
    if (hasState && from !== self) this.#holders.add(from)
    if (missing.length > 0) this.#witnesses.set(from, missing)
    else for (const map of [this.#witnesses, this.#pending]) map.delete(from)
    return hasState || this.#batch.size === 0 || this.isOver || (isInterested && this.#answered.size <= MAX_CONNECTED)
  }

  /**
   * Updates the search after a membership change. The search restarts if a departed member held state or had not
   * answered yet. Its state might have moved to a member that the search would not ask again.
   */
  #refresh(): void {
    const { self, members } = this.#host
    if (this.#revision === this.#host.revision()) return
    this.#revision = this.#host.revision()
    if ([...this.#pending.keys(), ...this.#holders].some((member) => member !== self && !members.includes(member))) {
      this.#round++
      for (const all of [this.#pending, this.#answered, this.#holders, this.#witnesses, this.#batch]) all.clear()
    }
    for (const member of [self, ...members.neighbors.slice(0, this.#maxAsked)])
      if (!this.#answered.has(member) && !this.#pending.has(member)) this.#pending.set(member, { dueAt: 0, tries: 0 })
  }
}
