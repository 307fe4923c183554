import type { Rates } from './messages.ts'
import type { FlowOptions } from './options.ts'

/**
 * Limits this node's update rate (Scuttlebutt paper, section 4). The rate rises when all updates fit into an exchange,
 * and falls when they do not. The two nodes in an exchange also pool their rates, and split the total according to
 * demand.
 */
export class ScuttlebuttFlowControl {
  readonly #options: FlowOptions
  #rate: number
  #desiredRate = 0
  #offered = 0
  #tokens: number
  #refilledAt: number

  constructor(options: FlowOptions, now: number) {
    this.#options = options
    this.#rate = options.rate
    this.#tokens = options.burst
    this.#refilledAt = now
  }

  /** The allowed rate and the application's recent demand, in updates per second. */
  get rates(): Rates {
    return { rate: this.#rate, desiredRate: this.#desiredRate }
  }

  /** Counts an update that the application attempted, even if the update is not allowed. */
  offer(): void {
    this.#offered++
  }

  /** Updates the demand estimate after a period of `ms` milliseconds. Queued updates count as demand. */
  onPeriod(ms: number, waiting: number): void {
    const perSecond = (1000 * Math.max(this.#offered, waiting)) / ms
    this.#desiredRate += (perSecond - this.#desiredRate) * WEIGHT
    this.#offered = 0
  }

  /** Consumes the token for one update. Returns whether a token was available. */
  take(now: number): boolean {
    this.#refill(now)
    if (this.#tokens < 1) return false
    this.#tokens--
    return true
  }

  /** Returns the time until the next token is available, in milliseconds. */
  msUntilNext(now: number): number {
    this.#refill(now)
    return this.#tokens >= 1 ? 0 : (1000 * (1 - this.#tokens)) / this.#rate
  }

  /** Adjusts the rate after an exchange. A truncated exchange lowers the rate (section 4.2). */
  adapt(isTruncated: boolean, participants: number, now: number): void {
    if (isTruncated) this.#setRate(this.#rate * this.#options.decrease, now)
    // an unused rate says nothing about the cluster's capacity
    else if (2 * this.#desiredRate >= this.#rate) this.#setRate(this.#rate + this.#options.increase / participants, now)
  }

  /** Redistributes the combined rate of this node and a peer (section 4.1). Returns the change to the peer's rate. */
  divide(theirs: Rates, now: number): number {
    if (!areValidRates(theirs)) return 0
    const ours = this.rates
    const own = ownShare(ours, theirs)
    this.#setRate(own, now)
    return ours.rate - this.#rate
  }

  /** Adds `amount` to this node's rate. Called when a peer has redistributed the combined rate of the two nodes. */
  gain(amount: number, now: number): void {
    if (Number.isFinite(amount)) this.#setRate(this.#rate + amount, now)
  }

  #setRate(rate: number, now: number): void {
    this.#refill(now) // accrues tokens at the old rate first
    this.#rate = Math.min(this.#options.maxRate, Math.max(this.#options.minRate, rate))
  }

  #refill(now: number): void {
    const tokens = this.#tokens + ((now - this.#refilledAt) * this.#rate) / 1000
    this.#tokens = Math.min(this.#options.burst, tokens)
    this.#refilledAt = now
  }
}

/** The weight of the latest period in the moving average of demand. */
const WEIGHT = 0.25

/** Divides the combined rate of two nodes according to their demands, and returns this node's share. */
export function ownShare(own: Rates, other: Rates): number {
  const sum = own.rate + other.rate
  const left = sum - own.desiredRate - other.desiredRate
  if (left >= 0) return own.desiredRate + left / 2
  if (own.desiredRate < sum / 2) return own.desiredRate
  return other.desiredRate < sum / 2 ? sum - other.desiredRate : sum / 2
}

function areValidRates({ rate, desiredRate }: Rates): boolean {
  return Number.isFinite(rate) && rate >= 0 && Number.isFinite(desiredRate) && desiredRate >= 0
}
