import { randomFloat, randomInt } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import type { ValueSync } from './value-sync.ts'

/**
 * The bounds of the anti-entropy interval. The interval doubles while the value does not change, and resets after a
 * change.
 */
const MIN_INTERVAL_MS = 1000
const MAX_INTERVAL_MS = 64_000
/** The maximum rate of summary traffic for a value that changes constantly, in bytes per millisecond. */
const MAX_RATE = 256
/** One in this many anti-entropy rounds prefers a peer in another region. */
const ROUNDS_PER_REMOTE_ROUND = 4

/** Decides when to compare the local replica of a value with a peer's replica, and picks the peer. */
export class AntiEntropySchedule {
  readonly #value: ValueSync
  readonly #random: () => number
  #intervalMs = MIN_INTERVAL_MS
  #rounds = 0

  constructor(value: ValueSync, random: () => number) {
    this.#value = value
    this.#random = random
  }

  /**
   * Returns the time until the next round. It includes jitter of up to half the interval, to desynchronize the nodes.
   */
  nextDelayMs(): number {
    return this.#intervalMs * (0.5 + randomFloat(this.#random) / 2)
  }

  /** Doubles the anti-entropy interval, and picks a peer to compare with. Returns undefined if there are no peers. */
  nextRound(): PeerId | undefined {
    this.#intervalMs = Math.min(2 * this.#intervalMs, MAX_INTERVAL_MS)
    const { peers } = this.#value
    const { live } = peers
    const wantsNearby = ++this.#rounds % ROUNDS_PER_REMOTE_ROUND !== 0
    const preferred = live.filter((peer) => peers.isNearby(peer) === wantsNearby)
    const candidates = preferred.length > 0 ? preferred : live
    return candidates[randomInt(this.#random, candidates.length)]?.id
  }

  /** Resets the anti-entropy interval to its minimum. Returns whether the interval became shorter. */
  reset(): boolean {
    const before = this.#intervalMs
    this.#intervalMs = Math.min(Math.max(MIN_INTERVAL_MS, this.#value.summaryBytes / MAX_RATE), MAX_INTERVAL_MS)
    return before > this.#intervalMs
  }
}
