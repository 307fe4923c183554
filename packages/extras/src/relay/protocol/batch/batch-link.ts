import { BoundedMap } from 'hearsay-common'

/** The batch relay state for one neighbor. */
export class BatchLink {
  /** Whether the neighbor wants unsolicited compact batches (BIP152's high-bandwidth mode). */
  isHighBandwidth = false
  readonly #known = new BoundedMap<number, true>(MAX_TRACKED)
  readonly #served = new BoundedMap<number, number>(MAX_TRACKED)

  /** Returns whether the neighbor is known to have a batch. */
  has(id: number): boolean {
    return this.#known.has(id)
  }

  markKnown(id: number): void {
    this.#known.set(id, true)
  }

  /** Counts a request. Returns whether the neighbor is within the limit for this batch. */
  serve(id: number): boolean {
    const served = this.#served.get(id) ?? 0
    if (served >= MAX_SERVED) return false
    this.#served.set(id, served + 1)
    return true
  }
}

/** Maximum batches tracked per neighbor. */
const MAX_TRACKED = 1024
/** Maximum responses per batch: the compact form, missing items and the full batch, each twice. */
const MAX_SERVED = 6
