import type { Hash } from '../content-id.ts'
import type { Batch, CompactForm } from './batch.ts'
import type { ItemPool } from './item-pool.ts'
import { ShortIds } from './short-ids.ts'

/** Rebuilds a compact batch from the items in the pool. The pool might not have all of the batch's items. */
export class Reconstruction {
  readonly header: Uint8Array
  /** Indexes of the unknown items, ascending. */
  readonly missing: readonly number[]
  /** The indexes of the items that were not in the local pool, in ascending order. */
  readonly unpooled: readonly number[]
  /** The number of short ids that match more than one item. The items for these ids must be requested. */
  readonly collisions: number
  readonly #items: (Uint8Array | undefined)[]

  /** @param form - A compact batch that has already been validated. */
  constructor(form: CompactForm, pool: ItemPool, hash: Hash, shortIdBytes: number) {
    this.header = form.header
    const shortIds = new ShortIds(hash, form.header, form.nonce, shortIdBytes)
    const ids = shortIds.read(form.shortIds)
    this.#items = new Array<Uint8Array | undefined>(ids.length + form.prefilled.length).fill(undefined)
    for (const { index, item } of form.prefilled) this.#items[index] = item
    const slots = new SlotIndex(ids, this.#items)
    for (const known of pool.items()) slots.fill(shortIds.of(known.hash), known.item)
    this.collisions = slots.collisions
    this.missing = this.#items.flatMap((item, i) => (item === undefined ? [i] : []))
    const newlyPrefilled = form.prefilled.filter(({ item }) => !pool.has(item)).map(({ index }) => index)
    this.unpooled = [...this.missing, ...newlyPrefilled].sort((a, b) => a - b)
  }

  get size(): number {
    return this.#items.length
  }

  /**
   * Returns the complete batch.
   *
   * @param sent - The items that were missing and have now arrived, in the order of `missing`.
   */
  batch(sent: readonly Uint8Array[]): Batch {
    const items = this.#items.slice()
    for (const [i, index] of this.missing.entries()) items[index] = sent[i]
    return { header: this.header, items: items as Uint8Array[] }
  }
}

/** Maps each short id to the index of its item in the batch. */
class SlotIndex {
  collisions = 0
  readonly #items: (Uint8Array | undefined)[]
  readonly #byId = new Map<number, number>()

  constructor(ids: readonly number[], items: (Uint8Array | undefined)[]) {
    this.#items = items
    let slot = 0
    for (const id of ids) {
      while (items[slot] !== undefined) slot++
      if (this.#byId.has(id)) {
        this.collisions++ // two slots share a short id, so neither can be filled
        this.#byId.set(id, AMBIGUOUS)
      } else this.#byId.set(id, slot)
      slot++
    }
  }

  fill(id: number, item: Uint8Array): void {
    const slot = this.#byId.get(id)
    if (slot === undefined || slot === AMBIGUOUS) return
    if (this.#items[slot] === undefined) {
      this.#items[slot] = item
      return
    }
    this.collisions++
    this.#items[slot] = undefined
    this.#byId.set(id, AMBIGUOUS)
  }
}

const AMBIGUOUS = -1
