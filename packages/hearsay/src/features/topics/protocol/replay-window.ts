import { SequenceWindow } from 'hearsay-common'

/** Recognizes the batches of one best-effort stream that have arrived before, however long ago. */
export class ReplayWindow {
  #numbers = new SequenceWindow()
  #latest = Number.NEGATIVE_INFINITY

  /** Records a batch by its first sequence number and its time of publication. Returns whether it is new. */
  add(first: number, sentAt: number): boolean {
    const isLatest = sentAt > this.#latest
    if (isLatest) this.#latest = sentAt
    // a copy cannot be later than its original, so a forged number has moved the window
    if (isLatest && this.#numbers.has(first)) this.#numbers = new SequenceWindow()
    return this.#numbers.add(first)
  }
}
