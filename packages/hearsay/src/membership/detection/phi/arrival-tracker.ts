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
   * @returns The time since the previous heartbeat. `undefined` for the first heartbeat, after the clock went
   *   backwards, and after a local pause.
   * @throws {RangeError} If `now` is not finite.
   */
  arrive(now: number): number | undefined {
    if (!Number.isFinite(now)) throw new RangeError(`the heartbeat time must be finite, got ${now}`)
    const begin = this.#last
    this.#last = now
    return now >= begin && begin !== this.#resumed ? now - begin : undefined
  }

  /**
   * Measures the peer's silence from `now`. Call it after this process was paused.
   * @throws {RangeError} If `now` is not finite.
   */
  resume(now: number): void {
    if (!Number.isFinite(now)) throw new RangeError(`the resume time must be finite, got ${now}`)
    if (!this.hasStarted) return
    this.#last = now
    this.#resumed = now
  }
}
