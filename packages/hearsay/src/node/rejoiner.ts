import type { JoinResult } from './api.ts'

/** The node operations that a {@link Rejoiner} depends on. */
export interface RejoinTarget {
  /** Returns whether no other live member is known. */
  isAlone(): boolean
  /** Joins the seeds that are not live members yet, or all seeds if `force` is set. */
  joinSeeds(force: boolean): Promise<JoinResult>
  schedule(delayMs: number, action: () => void): () => void
  /** Returns a random number in [0, 1). */
  jitter(): number
}

/** The bounds of the exponential backoff while the node is alone. */
const MIN_RETRY_MS = 500
const MAX_RETRY_MS = 15_000
/** The delay before reclaiming a name that another address holds: roughly the failure detection time. */
const RECLAIM_DELAY_MS = 5000
/** The interval between seed checks once the node is in a cluster. */
const CHECK_MS = 30_000

/**
 * Retries the seeds until one responds, then periodically resolves them again and joins any that are not in the
 * cluster. This merges a node that started before its seeds, a renumbered network, or two clusters that formed
 * separately.
 */
export class Rejoiner {
  readonly #target: RejoinTarget
  readonly #onFirstJoin: (result: JoinResult) => void
  #cancel: (() => void) | undefined
  #retryMs = MIN_RETRY_MS
  #isStopped = false
  #isRetryForced = false

  constructor(target: RejoinTarget, onFirstJoin: (result: JoinResult) => void) {
    this.#target = target
    this.#onFirstJoin = onFirstJoin
  }

  /** Resolves after the first attempt, whether or not it succeeded. */
  start(): Promise<void> {
    return this.#attempt(true)
  }

  /** Schedules an early attempt, for example after a name conflict. Repeated calls do not postpone it. */
  retrySoon(): void {
    this.#retryMs = MIN_RETRY_MS
    if (!this.#isRetryForced) this.#schedule(RECLAIM_DELAY_MS, true)
  }

  stop(): void {
    this.#isStopped = true
    this.#cancel?.()
  }

  async #attempt(force: boolean): Promise<void> {
    const result = await this.#target.joinSeeds(force || this.#target.isAlone())
    if (this.#isStopped) return
    // A seed that starts later may join this node first, which also counts as joined.
    if (result.joined.length > 0 || !this.#target.isAlone()) this.#onFirstJoin(result)
    if (this.#isRetryForced) return // the exchange has already scheduled the next attempt
    if (this.#target.isAlone()) {
      this.#schedule(this.#retryMs)
      this.#retryMs = Math.min(MAX_RETRY_MS, this.#retryMs * 2)
    } else {
      this.#retryMs = MIN_RETRY_MS
      this.#schedule(CHECK_MS)
    }
  }

  #schedule(delayMs: number, force = false): void {
    if (this.#isStopped) return
    this.#cancel?.()
    this.#isRetryForced = force
    const spread = 0.75 + this.#target.jitter() / 2
    this.#cancel = this.#target.schedule(delayMs * spread, () => {
      this.#isRetryForced = false
      void this.#attempt(force)
    })
  }
}
