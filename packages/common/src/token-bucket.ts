/** A token bucket that holds up to one second of its rate, and starts full. It may be overdrawn. */
export class TokenBucket {
  readonly perSecond: number
  #tokens: number
  #filledAt = 0

  constructor(perSecond: number) {
    this.perSecond = perSecond
    this.#tokens = perSecond
  }

  /** Returns the content in seconds, which is at most 1. `now` is in milliseconds. */
  level(now: number): number {
    this.#tokens = Math.min(this.perSecond, this.#tokens + ((now - this.#filledAt) * this.perSecond) / 1000)
    this.#filledAt = now
    return this.#tokens / this.perSecond
  }

  take(tokens: number, now: number): void {
    this.level(now)
    this.#tokens -= tokens
  }
}
