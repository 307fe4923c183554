import type { Env, PeerId } from '../../../core/env.ts'
import type { StoreMembers } from './store-peers.ts'

/** How long rendezvous has to find peers before the members are asked directly. */
const RENDEZVOUS_MS = 1500
/** The maximum number of members that are asked. */
const MAX_ASKED = 64
/** The interval at which a member that has not responded is asked again. */
const RETRY_MS = 3000

/**
 * Decides when no further replica of a store is expected to appear. Rendezvous usually finds the replicas at once, but its
 * silence proves nothing on a slow network. The search therefore ends by asking the members, until each has responded or
 * has failed.
 */
export class PeerSearch {
  readonly #env: Pick<Env, 'now'>
  readonly #members: StoreMembers
  readonly #ask: (member: PeerId) => void
  #askAt: number
  /** Undefined until the members have been asked. */
  #unanswered: Set<PeerId> | undefined

  /** @param ask - Sends a message to which any member responds, whether or not it has the store open. */
  constructor(env: Pick<Env, 'now'>, members: StoreMembers, ask: (member: PeerId) => void) {
    this.#env = env
    this.#members = members
    this.#ask = ask
    this.#askAt = env.now() + RENDEZVOUS_MS
  }

  get isOver(): boolean {
    if (this.#members.neighbors.length === 0) return true
    return this.#unanswered !== undefined && ![...this.#unanswered].some((member) => this.#members.includes(member))
  }

  /** Call it regularly while the result is needed. */
  onTick(): void {
    if (this.#env.now() < this.#askAt) return
    this.#askAt = this.#env.now() + RETRY_MS
    this.#unanswered ??= new Set(this.#members.sample(MAX_ASKED))
    for (const member of this.#unanswered) if (this.#members.includes(member)) this.#ask(member)
  }

  /** Returns whether the member had been asked. */
  onResponse(member: PeerId): boolean {
    return this.#unanswered?.delete(member) === true
  }
}
