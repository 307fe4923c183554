/**
 * Lifeguard's local health multiplier (Dadgar, Phillips and Currey, "Lifeguard: Local Health Awareness for More
 * Accurate Failure Detection", 2018, section IV-A). A node that misses acks is probably unhealthy itself, so its
 * timeouts grow with the score.
 */
export class Awareness {
  readonly #limit: number
  #score = 0

  /** @param limit - The exclusive upper bound of the score. */
  constructor(limit: number) {
    this.#limit = limit
  }

  /** The health score. 0 is healthy. */
  get score(): number {
    return this.#score
  }

  /** Adds `delta` within the bounds and returns whether the score changed. */
  apply(delta: number): boolean {
    const before = this.#score
    this.#score = Math.min(this.#limit - 1, Math.max(0, before + delta))
    return this.#score !== before
  }

  /** Multiplies a duration by 1 + the score. */
  scale(ms: number): number {
    return ms * (this.#score + 1)
  }
}
