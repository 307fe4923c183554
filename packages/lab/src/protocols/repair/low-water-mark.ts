/** Resolution of the publication times that are recorded, in milliseconds. */
const STEP_MS = 1000

/** Assigns a publisher's sequence numbers and tracks the lowest one still within the retention period (the floor). */
export class LowWaterMark {
  readonly #retentionMs: number
  readonly #steps: { readonly at: number; readonly sequence: number }[] = []
  #last = 0

  constructor(retentionMs: number) {
    this.#retentionMs = retentionMs
  }

  /** Returns the next sequence number and the current floor, which is at most that number. */
  next(now: number): { readonly sequence: number; readonly floor: number } {
    const sequence = ++this.#last
    const latest = this.#steps.at(-1)
    if (latest === undefined || now - latest.at >= STEP_MS) this.#steps.push({ at: now, sequence })
    while (now - (this.#steps[0]?.at ?? now) > this.#retentionMs) this.#steps.shift()
    return { sequence, floor: this.#steps[0]?.sequence ?? sequence }
  }
}
