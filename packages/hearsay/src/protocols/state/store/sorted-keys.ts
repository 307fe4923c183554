import { SortedList } from './sorted-list.ts'

/** A set of storage keys, ordered by the `<` operator. */
export class SortedKeys {
  readonly #keys = new SortedList<string>((a, b) => (a === b ? 0 : a < b ? -1 : 1))

  add(key: string): void {
    this.#keys.add(key)
  }

  delete(key: string): void {
    this.#keys.delete(key)
  }

  /** Yields the keys that are not less than `key`. The set must not be modified during iteration. */
  from(key: string): Generator<string> {
    return this.#keys.from(key)
  }
}
