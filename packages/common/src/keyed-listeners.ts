/**
 * Listeners grouped by key, so that a change calls only the listeners of that key. A key without listeners takes no
 * memory.
 */
export class KeyedListeners<Key> {
  readonly #listeners = new Map<Key, Set<() => void>>()

  /** The number of keys with at least one listener. */
  get size(): number {
    return this.#listeners.size
  }

  /** Returns a function that removes the listener. */
  add(key: Key, listener: () => void): () => void {
    const listeners = this.#listeners.get(key) ?? new Set()
    this.#listeners.set(key, listeners.add(listener))
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(key)
    }
  }

  notify(key: Key): void {
    for (const listener of this.#listeners.get(key) ?? []) listener()
  }

  notifyAll(): void {
    for (const key of this.#listeners.keys()) this.notify(key)
  }
}
