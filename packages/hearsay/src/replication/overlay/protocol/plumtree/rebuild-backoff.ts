/** Minimum interval in milliseconds. Closer attempts would undo each other before the first has settled everywhere. */
const MIN_MS = 1000
/** Maximum interval in milliseconds, reached under constant churn. */
const MAX_MS = 300_000
/** The backoff resets after this many intervals without an attempt. */
const RESET_INTERVALS = 3

/**
 * Limits how often the tree is rebuilt: the longer links keep changing, the longer the interval.
 *
 * Not from the paper. Each rebuild is a broadcast, and in a large cluster some link is almost always changing, so
 * without a backoff each node's traffic would grow with the cluster size. A forming cluster still rebuilds, including
 * once soon after it has formed.
 */
export class RebuildBackoff {
  #since = Number.NEGATIVE_INFINITY
  #lastAttemptAt = Number.NEGATIVE_INFINITY
  #intervalMs = MIN_MS

  /** Records an attempt by any node. */
  recordAttempt(now: number): void {
    if (now - this.#lastAttemptAt > RESET_INTERVALS * this.#intervalMs) this.#since = now
    this.#lastAttemptAt = now
    this.#intervalMs = Math.min(MAX_MS, Math.max(MIN_MS, now - this.#since))
  }

  /** Returns the time until the next attempt is allowed, in milliseconds. */
  waitMs(now: number): number {
    return Math.max(0, this.#lastAttemptAt + this.#intervalMs - now)
  }
}
