/** Callbacks that wait for a condition. Call `check` whenever a condition may have changed. */
export class ConditionWaiters {
  readonly #open = new Map<() => boolean, () => void>()

  /** Calls `callback` once the condition is true, possibly synchronously. Returns a function that cancels the wait. */
  once(condition: () => boolean, callback: () => void): () => void {
    if (condition()) callback()
    else this.#open.set(condition, callback)
    return () => void this.#open.delete(condition)
  }

  check(): void {
    for (const [condition, callback] of this.#open) {
      if (!condition()) continue
      this.#open.delete(condition)
      callback()
    }
  }
}
