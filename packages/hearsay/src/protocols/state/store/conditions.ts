/** What somebody waits for: looked at whenever something may have changed. */
export class Conditions {
  readonly #open = new Map<() => boolean, () => void>()

  /** Calls back once it is so, maybe before this returns. @returns a function that ends the waiting */
  once(isSo: () => boolean, tell: () => void): () => void {
    if (isSo()) tell()
    else this.#open.set(isSo, tell)
    return () => void this.#open.delete(isSo)
  }

  look(): void {
    for (const [isSo, tell] of this.#open) {
      if (!isSo()) continue
      this.#open.delete(isSo)
      tell()
    }
  }
}
