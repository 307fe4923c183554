import { invariant } from '../../../core/invariant.ts'

/**
 * The states of a process's request to the voters.
 *
 * - `none`: no lease. Its rounds only show whether it reaches a quorum.
 * - `wanted`: every round asks for a lease.
 * - `released`: every round gives the lease up, until a quorum has heard that.
 * - `retired`: the process will never act again, and every message says so.
 */
export type ClaimState = 'none' | 'wanted' | 'released' | 'retired'

/** A process's claim to a lease. Each method is one transition. */
export class Claim {
  #state: ClaimState = 'none'

  get state(): ClaimState {
    return this.#state
  }

  /** The node has opened something that needs a lease. */
  want(): void {
    invariant(this.#state !== 'retired', 'a retired process wants no lease')
    this.#state = 'wanted'
  }

  /** The node has nothing open that needs a lease. */
  release(): void {
    if (this.#state === 'wanted') this.#state = 'released'
  }

  /** A quorum has answered a round that gave the lease up. */
  confirmRelease(): void {
    if (this.#state === 'released') this.#state = 'none'
  }

  /** The node closes. */
  retire(): void {
    this.#state = 'retired'
  }
}
