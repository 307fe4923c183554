import { SortedList } from './sorted-list.ts'

/** The keys of a storage, each once, in the order of `<`. */
export class SortedKeys {
  readonly #keys = new SortedList<string>((a, b) => (a === b ? 0 : a < b ? -1 : 1))

  add(key: string): void {
    this.#keys.add(key)
  }

  delete(key: string): void {
    this.#keys.delete(key)
  }

  /** All that begin with a prefix. None may be added or deleted meanwhile. */
  *from(prefix: string): Generator<string> {
    for (const key of this.#keys.from(prefix)) {
      if (!key.startsWith(prefix)) return
      yield key
    }
  }
}
