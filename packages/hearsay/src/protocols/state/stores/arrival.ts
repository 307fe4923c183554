import type { StoreComparison } from '../store/comparison.ts'
import type { Partners } from './partners.ts'

/**
 * A store that has yet to hear what others have. Whoever is behind as well may have nothing yet that others have, so a
 * comparison with such a one counts only if nobody else turns up.
 */
export class Arrival {
  readonly #partners: Partners
  #last: StoreComparison | undefined
  #isPatient = true
  #hasHeard = false

  /** @param last the last comparison before, which does not count */
  constructor(partners: Partners, last: StoreComparison | undefined) {
    this.#partners = partners
    this.#last = last
  }

  /** Something came from a peer. @returns whether the store has now what others had */
  onHeard(last: StoreComparison | undefined, isPeerBehind: boolean): boolean {
    if (last === this.#last) return false
    this.#last = last
    this.#hasHeard = true
    return !isPeerBehind || (!this.#isPatient && this.#partners.steady.length === 0)
  }

  /** Time enough has passed to hear of others. @returns whether there is nobody else to hear */
  onPatienceOver(): boolean {
    this.#isPatient = false
    return this.#partners.steady.length === 0 && (this.#hasHeard || this.#partners.live.length === 0)
  }
}
