/** In strict mode, slow subscribers can hold up a publisher for this long in each period. */
const STALL = { maxMs: 5000, periodMs: 60_000 }

/** Limits the time that a publisher spends waiting for subscribers, which may only pretend to be slow. */
export class StallBudget {
  #periodStart = Number.NEGATIVE_INFINITY
  #usedMs = 0
  #waitingSince: number | undefined

  /** Records whether subscribers want the publisher to wait from now on, and returns whether there is time left. */
  update(now: number, isStalled: boolean): boolean {
    this.#usedMs += now - (this.#waitingSince ?? now)
    if (now - this.#periodStart >= STALL.periodMs) [this.#periodStart, this.#usedMs] = [now, 0]
    const hasTime = this.#usedMs < STALL.maxMs
    this.#waitingSince = isStalled && hasTime ? now : undefined
    return hasTime
  }
}
