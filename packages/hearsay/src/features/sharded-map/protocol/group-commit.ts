/** A burst with fewer changes is not worth a wait. */
const BUSY_CHANGES = 16
/** A larger one is no round, but a long period of work. */
const MAX_ROUND_CHANGES = 512
/** The share of the last burst that a batch waits for. */
const EXPECTED_SHARE = 3 / 4
const MAX_WAIT_MS = 5

/**
 * Decides when an idle disk begins a batch. The writes of a busy member come in rounds, and a round reaches a holder in
 * several messages. A flush costs as much as dozens of changes, so the first of those messages waits for the others.
 */
export class GroupCommit {
  /** The changes in the batches since the disk was last idle. */
  #burst = 0
  /** The changes that the next batch waits for. It is 0 unless the disk has become idle after a large burst. */
  #expected = 0
  #begunAt = 0
  /** How long the last batch has taken. No wait is longer, so it can at most double a write's latency. */
  #flushMs = 0
  #waitsUntil: number | undefined

  /** Returns for how many milliseconds a batch with some changes should still wait. */
  delayFor(changes: number, now: number): number {
    if (changes >= this.#expected) return 0
    this.#waitsUntil ??= now + Math.min(this.#flushMs, MAX_WAIT_MS)
    return Math.max(0, this.#waitsUntil - now)
  }

  onBegun(changes: number, now: number): void {
    this.#burst += changes
    this.#expected = 0
    this.#waitsUntil = undefined
    this.#begunAt = now
  }

  /** @param isIdle - Whether no change is waiting for the next batch. */
  onStored(isIdle: boolean, now: number): void {
    this.#flushMs = now - this.#begunAt
    if (!isIdle) return
    const isRound = this.#burst >= BUSY_CHANGES && this.#burst <= MAX_ROUND_CHANGES
    this.#expected = isRound ? EXPECTED_SHARE * this.#burst : 0
    this.#burst = 0
  }
}
