import { Rng } from 'hearsay-common'
import type { Item } from 'hearsay-extras/reconcile'
import { ID_BYTES } from 'hearsay-extras/unstable'

const WORDS = ID_BYTES / 4

/** A source of items with hash-like ids. */
export class RandomItems {
  readonly #random: Rng

  constructor(seed: number) {
    this.#random = new Rng(seed)
  }

  /**
   * Returns `count` new items, sorted by id. Sorting makes it three times as fast to fill a set with a million items.
   */
  take(count: number): Item[] {
    const firsts = this.#words(count).sort()
    const ids = this.#words(count * WORDS)
    const view = new DataView(ids.buffer)
    firsts.forEach((first, i) => view.setUint32(i * ID_BYTES, first))
    return Array.from(firsts, (_, i) => ({ time: 0, id: new Uint8Array(ids.buffer, i * ID_BYTES, ID_BYTES) }))
  }

  /**
   * Returns a modified version of an item. The new id keeps the first four bytes, so the item's sort position is
   * unchanged.
   */
  rewritten({ time, id }: Item): Item {
    const words = this.#words(WORDS)
    const next = new Uint8Array(words.buffer)
    next.set(id.subarray(0, 4))
    return { time, id: next }
  }

  #words(count: number): Uint32Array {
    return Uint32Array.from({ length: count }, () => this.#random.next())
  }
}
