import { Rng } from '../../../../hearsay/src/base/rng.ts'
import { ID_BYTES, type Item } from '../../../../hearsay/src/protocols/state/reconcile/items/item.ts'

const WORDS = ID_BYTES / 4

/** Items whose ids look like hashes. */
export class RandomItems {
  readonly #random: Rng

  constructor(seed: number) {
    this.#random = new Rng(seed)
  }

  /** Others with each call, in the order of their ids: a million of them fill a set three times as fast. */
  take(count: number): Item[] {
    const firsts = this.#words(count).sort()
    const ids = this.#words(count * WORDS)
    const view = new DataView(ids.buffer)
    firsts.forEach((first, i) => view.setUint32(i * ID_BYTES, first))
    return Array.from(firsts, (_, i) => ({ time: 0, id: new Uint8Array(ids.buffer, i * ID_BYTES, ID_BYTES) }))
  }

  /** What a write makes of an item: another hash, in the same place of all keys. */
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
