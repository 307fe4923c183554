import { HybridClock } from '../../../../replication/clocks/hybrid-clock.ts'
import type { HybridTimestamp } from '../../../../replication/clocks/timestamp.ts'

/**
 * Issues the timestamps of local writes. The deletion history assumes that the timestamps of one clock id increase, so
 * this clock changes its id when the wall clock is set back, and uses a separate id to overwrite a key whose timestamp
 * lies in the future.
 */
export class WriteClock {
  readonly #wallMs: () => number
  readonly #maxAheadMs: number
  readonly #random: () => number
  #regular: HybridClock | undefined
  #forFutureKeys: HybridClock | undefined
  #lastMs = 0

  constructor(wallMs: () => number, maxAheadMs: number, random: () => number) {
    this.#wallMs = wallMs
    this.#maxAheadMs = maxAheadMs
    this.#random = random
  }

  /** Returns a timestamp that is later than `after`. */
  next(after: HybridTimestamp | undefined): HybridTimestamp {
    const maxMs = this.#wallMs() + this.#maxAheadMs
    if (after !== undefined && after.wallMs > maxMs) return (this.#forFutureKeys ??= this.#create()).next(after)
    if (this.#regular === undefined || this.#lastMs > maxMs) this.#regular = this.#create()
    const stamp = this.#regular.next(after)
    this.#lastMs = stamp.wallMs
    return stamp
  }

  #create(): HybridClock {
    return new HybridClock(this.#wallMs, { node: this.#random(), maxAheadMs: this.#maxAheadMs })
  }
}
