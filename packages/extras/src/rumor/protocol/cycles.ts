/** Divides a node's time into cycles of equal length, starting at a phase offset. */
export class Cycles {
  readonly #ms: number
  readonly #phaseMs: number

  constructor(ms: number, phaseMs: number) {
    this.#ms = ms
    this.#phaseMs = phaseMs
  }

  /** Returns the cycle that contains the given time. */
  at(now: number): number {
    return Math.floor((now - this.#phaseMs) / this.#ms)
  }

  /** Returns the milliseconds until the next cycle. At least 1, so that a drifting or stalled clock makes progress. */
  untilNext(now: number): number {
    return Math.max(1, (this.at(now) + 1) * this.#ms + this.#phaseMs - now)
  }
}
