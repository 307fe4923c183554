import { ln, normal, randomFloat } from 'hearsay-common'

/** The statistical parameters of a link that carries heartbeats. */
export interface WanMoments {
  readonly sentMeanMs: number
  readonly sentDeviationMs: number
  readonly delayMeanMs: number
  readonly delayDeviationMs: number
  /** The probability that a loss burst starts at a given heartbeat. */
  readonly burstProbability: number
  /**
   * The probability that a loss burst is long. `longBurst` and `shortBurst` are the mean burst lengths, in heartbeats.
   */
  readonly longShare: number
  readonly shortBurst: number
  readonly longBurst: number
}

/**
 * Simulates heartbeats over a link. Send times have jitter, delays are normally distributed, and losses come in bursts
 * (Gilbert's model).
 */
export class WanLink {
  sent = 0
  lost = 0
  bursts = 0
  longest = 0
  readonly #moments: WanMoments
  readonly #random: () => number
  #sentAt = 0
  #arrivedAt = Number.NEGATIVE_INFINITY
  #lossesLeft = 0

  constructor(moments: WanMoments, random: () => number) {
    this.#moments = moments
    this.#random = random
  }

  /** Returns the arrival time of the next heartbeat. Skips heartbeats that are lost or are overtaken by a later one. */
  next(): number {
    for (;;) {
      const at = this.#send()
      if (at === undefined || at <= this.#arrivedAt) continue
      this.#arrivedAt = at
      return at
    }
  }

  /** Sends a heartbeat and returns its arrival time, or undefined if it is lost. */
  #send(): number | undefined {
    const { sentMeanMs, sentDeviationMs, delayMeanMs, delayDeviationMs } = this.#moments
    this.#sentAt += sentMeanMs + sentDeviationMs * normal(this.#random)
    this.sent++
    if (this.#lossesLeft === 0 && randomFloat(this.#random) < this.#moments.burstProbability) this.#beginBurst()
    if (this.#lossesLeft === 0) return this.#sentAt + Math.max(0, delayMeanMs + delayDeviationMs * normal(this.#random))
    this.#lossesLeft--
    this.lost++
    return undefined
  }

  #beginBurst(): void {
    const { longShare, longBurst, shortBurst } = this.#moments
    const mean = randomFloat(this.#random) < longShare ? longBurst : shortBurst
    this.#lossesLeft = this.#geometric(mean)
    this.bursts++
    this.longest = Math.max(this.longest, this.#lossesLeft)
  }

  /** Samples a geometric distribution on 1, 2, 3, … with the given mean. */
  #geometric(mean: number): number {
    return 1 + Math.floor(ln(1 - randomFloat(this.#random)) / ln(1 - 1 / mean))
  }
}
