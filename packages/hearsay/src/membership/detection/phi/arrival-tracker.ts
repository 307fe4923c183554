/** Tracks the last heartbeat and decides which inter-arrival times are valid samples. */
export class ArrivalTracker {
  #last = Number.NaN
  #resumed = Number.NaN

  get hasStarted(): boolean {
    return !Number.isNaN(this.#last)
  }

  /** Returns the time since the last heartbeat, in milliseconds. */
  silence(now: number): number {
    return this.hasStarted ? Math.max(0, now - this.#last) : 0
  }

  /**
   * Records a heartbeat.
   * @returns The time since the previous heartbeat. Returns `undefined` if this is the first heartbeat, the clock went
   *   backwards, or this process was paused.
   * @throws {RangeError} If `now` is not finite.
   */
  arrive(now: number): number | undefined {
    if (!Number.isFinite(now)) throw new RangeError(`the heartbeat time must be finite, got ${now}`)
    const begin = this.#last
    this.#last = now
    return now >= begin && begin !== this.#resumed ? now - begin : undefined
  }

  /**
   * Restarts the measurement of the peer's silence at `now`. Call this method when this process resumes after a pause.
   * @throws {RangeError} If `now` is not finite.
   */
  resume(now: number): void {
    if (!Number.isFinite(now)) throw new RangeError(`the resume time must be finite, got ${now}`)
    if (!this.hasStarted) return
    this.#last = now
    this.#resumed = now
  }
}
