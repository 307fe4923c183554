import type { QuorumContext } from './context.ts'
import { compareRosters } from './ledger.ts'
import { type Answer, type Description, ROLES, type Status } from './messages.ts'
import type { Peer } from './peers.ts'

/** The backoff of a greeting that has not been answered, in milliseconds. */
const BACKOFF = { minMs: 100, maxMs: 2000 } as const

/** Tells every peer this process's status, and waits for theirs. A greeting is a request with the round 0. */
export class Greeter {
  readonly #context: QuorumContext
  /** The status that was last sent. Its version increases with each change. */
  #status: Status | undefined
  /**
   * Until this time, the first round waits for every peer's status, because a peer may know that this disk is out of
   * date. It never increases.
   */
  #waitsUntil = Number.POSITIVE_INFINITY

  constructor(context: QuorumContext) {
    this.#context = context
  }

  /** Whether every live peer has sent its status at some time, or the wait for that has ended. */
  get isInformed(): boolean {
    return this.#context.env.now() >= this.#waitsUntil || this.knowsAll
  }

  /** When the wait for the peers' statuses ends. It is infinite once it has. */
  get waitsUntil(): number {
    return this.#context.env.now() < this.#waitsUntil ? this.#waitsUntil : Number.POSITIVE_INFINITY
  }

  /** Whether every live peer knows this process's current status. */
  get isKnown(): boolean {
    const version = this.#isCurrent(this.#context.self()) ? (this.#status as Status).version : Number.POSITIVE_INFINITY
    return this.#context.peers.live.every(({ seen }) => seen >= version)
  }

  /** Starts the wait for the peers' statuses, unless it has begun. */
  startWaiting(): void {
    const { env, owner } = this.#context
    this.#waitsUntil = Math.min(this.#waitsUntil, env.now() + owner.renewMs)
  }

  /** Ends the wait for good if every peer has sent its status, so that a later peer does not start it again. */
  stopWaitingIfInformed(): void {
    if (this.knowsAll) this.#waitsUntil = 0
  }

  /** Returns the status to send. If it has changed, it gets a new version, and every peer is due a greeting. */
  publish(): Status {
    const description = this.#context.self()
    if (this.#isCurrent(description)) return this.#status as Status
    for (const peer of this.#context.peers.byId.values()) peer.greetAt = peer.greetMs = 0
    this.#status = { version: (this.#status?.version ?? 0) + 1, ...description }
    return this.#status
  }

  /** Greets the peers that lack this process's status or ledger. Returns when that is next due. */
  greet(send: (peer: Peer) => void): number {
    const { env, peers } = this.#context
    const { version } = this.publish()
    const now = env.now()
    let dueAt = Number.POSITIVE_INFINITY
    for (const peer of peers.live) {
      if (peer.seen >= version && !peer.isBehind && !this.#mustPoll(peer)) continue
      if (now >= peer.greetAt) {
        send(peer)
        peer.greetMs = Math.min(Math.max(BACKOFF.minMs, 2 * peer.greetMs), BACKOFF.maxMs)
        peer.greetAt = now + peer.greetMs
      }
      dueAt = Math.min(dueAt, peer.greetAt)
    }
    return dueAt
  }

  /** Sends every peer the ledger with the next greeting, because it may lack the roster. */
  announceRoster(): void {
    for (const peer of this.#context.peers.known) {
      peer.isBehind = true
      peer.greetAt = 0
    }
  }

  /** Handles the answer to a greeting. @param isMerged - Whether this process has merged the answer's ledger. */
  onAnswer(peer: Peer, { state }: Answer, isMerged: boolean): void {
    const { roster } = this.#context.ledger
    peer.isBehind = isMerged && state !== undefined && compareRosters(state.roster, roster) < 0
    const isFirstTry = peer.greetMs <= BACKOFF.minMs
    if (peer.isBehind && isFirstTry) peer.greetAt = 0
  }

  /** Whether every live peer has sent its status. */
  get knowsAll(): boolean {
    return this.#context.peers.live.every(({ status }) => status !== undefined)
  }

  /** An idle peer greets no one, so the end of its wait for a seed is only in its answers. */
  #mustPoll({ status }: Peer): boolean {
    return status?.role === ROLES.idle && status.awaitsSeeds && this.#context.ledger.roster.id === 0
  }

  #isCurrent(description: Description): boolean {
    const last = this.#status
    const fields = Object.keys(description) as (keyof Description)[]
    return last !== undefined && fields.every((field) => last[field] === description[field])
  }
}
