/**
 * Suppresses failure reports after a local pause, which is detected as a long gap between checks. Source: Cassandra's
 * FailureDetector.java (`MAX_LOCAL_PAUSE`).
 */
export class LocalPauseGuard {
  readonly #maxPauseMs: number
  #checkedAt = Number.NaN
  #pauseEndedAt = Number.NEGATIVE_INFINITY

  /** @param maxPauseMs - 0 or `Infinity` disables the guard. */
  constructor(maxPauseMs: number) {
    this.#maxPauseMs = maxPauseMs
  }

  /** Records a check and returns whether a pause ended less than `maxPauseMs` ago. */
  shouldSuppress(now: number): boolean {
    const gap = now - this.#checkedAt
    this.#checkedAt = now
    if (gap > this.#maxPauseMs) this.#pauseEndedAt = now
    return now - this.#pauseEndedAt < this.#maxPauseMs
  }

  /** Records the end of a pause that was detected by other means. */
  pausedUntil(now: number): void {
    if (this.#maxPauseMs < Number.POSITIVE_INFINITY) this.#pauseEndedAt = now
  }
}
