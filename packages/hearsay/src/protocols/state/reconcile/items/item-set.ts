import { type Bound, ID_BYTES, type Item } from './item.ts'
import { ItemTree } from './item-tree.ts'
import { subtractSum, WORDS } from './sums.ts'

/** Told of each change of a set, after it. */
export interface ItemWatcher {
  added(id: Uint8Array): void
  removed(id: Uint8Array): void
}

/**
 * A sorted set of items that all methods of reconciliation work on. Each change costs O(log n), and so do the count and
 * the sum of any range. Some 60 bytes an item.
 */
export class ItemSet {
  readonly #tree = new ItemTree()
  readonly #watchers = new Set<ItemWatcher>()

  get size(): number {
    return this.#tree.size
  }

  /** @returns whether it was missing. @throws RangeError if it is no item */
  add(item: Item): boolean {
    if (!Number.isSafeInteger(item.time) || item.time < 0) throw new RangeError(`${item.time} is no time of an item`)
    if (item.id.length !== ID_BYTES) throw new RangeError(`an id has ${ID_BYTES} bytes, not ${item.id.length}`)
    if (!this.#tree.insert(item)) return false
    for (const watcher of this.#watchers) watcher.added(item.id)
    return true
  }

  /** @returns whether it was there */
  delete(item: Item): boolean {
    if (!this.#tree.remove(item)) return false
    for (const watcher of this.#watchers) watcher.removed(item.id)
    return true
  }

  /** What a write does: the item of the old value goes, that of the new one comes. */
  replace(before: Item, after: Item): void {
    this.delete(before)
    this.add(after)
  }

  has(item: Item): boolean {
    return this.#tree.has(item)
  }

  /** How many items are before a bound, which is the index of the first that is not. */
  indexOf(bound: Bound): number {
    return this.#tree.rank(bound)
  }

  /** @throws RangeError if there is none */
  at(index: number): Item {
    if (!(index >= 0 && index < this.size)) throw new RangeError(`there is no item ${index} among ${this.size}`)
    return this.#tree.at(index)
  }

  /** The ids of the items [from, to), one behind the other. */
  ids(from = 0, to: number = this.size): Uint8Array {
    const ids = new Uint8Array(Math.max(0, to - from) * ID_BYTES)
    this.#tree.copyIds(from, to, ids)
    return ids
  }

  /** The sum of the ids of the items [from, to) as little-endian numbers modulo 2^256: eight words, the lowest first. */
  sum(from: number, to: number): Uint32Array {
    const [sum, before] = [new Uint32Array(WORDS), new Uint32Array(WORDS)]
    this.#tree.addFirst(to, sum)
    this.#tree.addFirst(from, before)
    subtractSum(sum, 0, before, 0)
    return sum
  }

  /** @returns a function that ends it */
  watch(watcher: ItemWatcher): () => void {
    this.#watchers.add(watcher)
    return () => void this.#watchers.delete(watcher)
  }
}

/** Cuts ids that lie one behind the other; not copied. */
export function eachId(ids: Uint8Array): Uint8Array[] {
  return Array.from({ length: ids.length / ID_BYTES }, (_, i) => ids.subarray(i * ID_BYTES, (i + 1) * ID_BYTES))
}
