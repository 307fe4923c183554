import { deriveSeed, randomInt, Rng } from 'hearsay-common'
import { type Item, ItemSet } from 'hearsay-extras/reconcile'
import { RandomItems } from './random-items.ts'

/** Two replicas with the same keys. One replica can be made to miss some writes. */
export class ReplicaPair {
  readonly ours: ItemSet = new ItemSet()
  readonly theirs: ItemSet = new ItemSet()
  readonly #items: Item[] = []
  readonly #source: RandomItems
  readonly #random: Rng

  constructor(seed: number, keys: number) {
    this.#source = new RandomItems(deriveSeed(seed, 0))
    this.#random = new Rng(deriveSeed(seed, 1))
    this.grow(keys)
  }

  /** Adds keys to both replicas until each replica holds `keys` of them. */
  grow(keys: number): void {
    for (const item of this.#source.take(keys - this.#items.length)) {
      this.#items.push(item)
      this.ours.add(item)
      this.theirs.add(item)
    }
  }

  /** Makes the remote replica differ in `keys` random keys while `measure` runs. */
  whileDiffering<T>(keys: number, measure: () => T): T {
    const before = this.#sample(keys)
    const after = before.map((item) => this.#source.rewritten(item))
    before.forEach((item, i) => this.theirs.replace(item, after[i] as Item))
    const measured = measure()
    after.forEach((item, i) => this.theirs.replace(item, before[i] as Item))
    return measured
  }

  /** Samples items without copying the whole list. A copy would take longer than the operation being measured. */
  #sample(count: number): Item[] {
    const indexes = new Set<number>()
    while (indexes.size < count) indexes.add(randomInt(() => this.#random.next(), this.#items.length))
    return Array.from(indexes, (index) => this.#items[index] as Item)
  }
}
