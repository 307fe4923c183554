/** A map whose keys are prefixes. It finds the prefixes of a text with one lookup per distinct prefix length. */
export class PrefixMap<V> extends Map<string, V> {
  /** The number of prefixes of each length. */
  readonly #lengths = new Map<number, number>()

  override set(prefix: string, value: V): this {
    if (!this.has(prefix)) this.#lengths.set(prefix.length, (this.#lengths.get(prefix.length) ?? 0) + 1)
    return super.set(prefix, value)
  }

  override delete(prefix: string): boolean {
    if (!super.delete(prefix)) return false
    const left = (this.#lengths.get(prefix.length) ?? 0) - 1
    if (left > 0) this.#lengths.set(prefix.length, left)
    else this.#lengths.delete(prefix.length)
    return true
  }

  override clear(): void {
    this.#lengths.clear()
    super.clear()
  }

  /** Returns the values of all prefixes that `text` starts with. */
  matching(text: string): V[] {
    const values: V[] = []
    for (const length of this.#lengths.keys()) {
      const value = length > text.length ? undefined : this.get(text.slice(0, length))
      if (value !== undefined) values.push(value)
    }
    return values
  }
}
