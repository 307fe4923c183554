/** Two attempts closer together would undo each other where one has been settled and not yet elsewhere, ms. */
const MIN_MS = 1000
/** Links that change all the time are tried so often. */
const MAX_MS = 300_000
/** After so many times the present distance without an attempt, links have been at rest. */
const REST = 3

/**
 * How often links that are new may be tried: the longer they go on changing, the more rarely. Every attempt is a message
 * to everybody, and in a large cluster some link changes most of the time: the traffic of each node would grow with the
 * cluster. While a cluster forms, attempts are made all the same, and one soon after. Our choice.
 */
export class Pace {
  #since = Number.NEGATIVE_INFINITY
  #triedAt = Number.NEGATIVE_INFINITY
  #distanceMs = MIN_MS

  /** There is an attempt now, by whomever. */
  tried(now: number): void {
    if (now - this.#triedAt > REST * this.#distanceMs) this.#since = now
    this.#triedAt = now
    this.#distanceMs = Math.min(MAX_MS, Math.max(MIN_MS, now - this.#since))
  }

  /** How long there should be none, ms. */
  waitMs(now: number): number {
    return Math.max(0, this.#triedAt + this.#distanceMs - now)
  }
}
