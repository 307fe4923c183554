/** The node operations that a {@link Rejoiner} depends on. */
export interface RejoinTarget {
  /** Returns whether no other live member is known. */
  isAlone(): boolean
  /** Tries to join each seed. Unless `force` is set, seeds that are already live members are skipped. */
  joinSeeds(force: boolean): Promise<void>
  schedule(delayMs: number, action: () => void): () => void
  /** Returns a random number in [0, 1). */
  jitter(): number
}

/** The first delay of the exponential backoff. */
const MIN_RETRY_MS = 500
/** The longest delay between join attempts while the node is alone. */
const MAX_RETRY_MS = 15_000
/**
 * The delay before this node rejoins after a name conflict. The member with the same name may have crashed, and the
 * cluster needs about this long to detect a crash.
 */
const RECLAIM_DELAY_MS = 5000
/** The longest delay between seed checks once the node is in a cluster. */
const CHECK_MS = 30_000

/**
 * Keeps resolving the seeds, with exponential backoff, and joins any seed that is not in the cluster. Attempts may
 * overlap, so a slow seed does not delay the next attempt.
 */
export class Rejoiner {
  readonly #target: RejoinTarget
  #cancel: (() => void) | undefined
  #retryMs = MIN_RETRY_MS
  #wasAlone = true
  #isStopped = false
  #isRetryForced = false

  constructor(target: RejoinTarget) {
    this.#target = target
  }

  start(): void {
    this.#attempt(true)
  }

  /**
   * Tries to rejoin after a short delay. Used after a name conflict, for example. Repeated calls do not postpone the
   * attempt.
   */
  retrySoon(): void {
    this.#retryMs = MIN_RETRY_MS
    if (!this.#isRetryForced) this.#schedule(RECLAIM_DELAY_MS, true)
  }

  stop(): void {
    this.#isStopped = true
    this.#cancel?.()
  }

  #attempt(force: boolean): void {
    const isAlone = this.#target.isAlone()
    if (isAlone && !this.#wasAlone) this.#retryMs = MIN_RETRY_MS
    this.#wasAlone = isAlone
    this.#schedule(this.#retryMs)
    this.#retryMs = Math.min(isAlone ? MAX_RETRY_MS : CHECK_MS, this.#retryMs * 2)
    void this.#target.joinSeeds(force)
  }

  #schedule(delayMs: number, force = false): void {
    if (this.#isStopped) return
    this.#cancel?.()
    this.#isRetryForced = force
    const spread = 0.75 + this.#target.jitter() / 2
    this.#cancel = this.#target.schedule(delayMs * spread, () => this.#attempt(force))
  }
}
