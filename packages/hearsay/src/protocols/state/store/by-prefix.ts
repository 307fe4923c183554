/** Something for all keys that begin alike; of several beginnings the longest counts. */
export class ByPrefix<T> {
  /** The longest first. */
  readonly #entries: readonly (readonly [prefix: string, value: T])[]

  constructor(entries: Readonly<Record<string, T>>) {
    this.#entries = Object.entries(entries).sort(([a], [b]) => b.length - a.length)
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0
  }

  of(key: string): T | undefined {
    return this.#entries.find(([prefix]) => key.startsWith(prefix))?.[1]
  }
}
