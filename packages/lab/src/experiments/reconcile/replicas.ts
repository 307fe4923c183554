import { below, deriveSeed, Rng } from '../../../../hearsay/src/base/rng.ts'
import { type Item, ItemSet } from '../../../../hearsay/src/protocols/state/index.ts'
import { RandomItems } from './random-items.ts'

/** Two replicas of the same keys, of which one missed some writes. */
export class Replicas {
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

  /** Both get more keys, until there are so many. */
  grow(keys: number): void {
    for (const item of this.#source.take(keys - this.#items.length)) {
      this.#items.push(item)
      this.ours.add(item)
      this.theirs.add(item)
    }
  }

  /** Measures something while so many random keys have another value on the other side. */
  whileDiffering<T>(keys: number, measure: () => T): T {
    const before = this.#some(keys)
    const after = before.map((item) => this.#source.rewritten(item))
    before.forEach((item, i) => this.theirs.replace(item, after[i] as Item))
    const measured = measure()
    after.forEach((item, i) => this.theirs.replace(item, before[i] as Item))
    return measured
  }

  /** Without a copy of all, which would take longer than what is measured. */
  #some(count: number): Item[] {
    const places = new Set<number>()
    while (places.size < count) places.add(below(() => this.#random.next(), this.#items.length))
    return Array.from(places, (place) => this.#items[place] as Item)
  }
}
