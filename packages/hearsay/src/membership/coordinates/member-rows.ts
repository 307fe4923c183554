/** A table with one fixed-length row of numbers per member. All rows share one typed array, to save memory. */
export class MemberRows {
  readonly #width: number
  readonly #offsets = new Map<string, number>()
  readonly #freeOffsets: number[] = []
  #values = new Float64Array(0)

  constructor(width: number) {
    this.#width = width
  }

  /** Returns a view of a member's row. The view is valid until the next call to {@link getOrAdd}. */
  get(node: string): Float64Array | undefined {
    const offset = this.#offsets.get(node)
    return offset === undefined ? undefined : this.#values.subarray(offset, offset + this.#width)
  }

  /** Like {@link get}, but adds a row of NaNs for an unknown member. */
  getOrAdd(node: string): Float64Array {
    const known = this.get(node)
    if (known !== undefined) return known
    const { size } = this.#offsets
    const offset = this.#freeOffsets.pop() ?? size * this.#width
    if (offset === this.#values.length) {
      const values = new Float64Array((size + 4 + (size >> 3)) * this.#width)
      values.set(this.#values)
      this.#values = values
    }
    this.#offsets.set(node, offset)
    return this.#values.subarray(offset, offset + this.#width).fill(Number.NaN)
  }

  delete(node: string): void {
    const offset = this.#offsets.get(node)
    if (offset === undefined) return
    this.#offsets.delete(node)
    this.#freeOffsets.push(offset)
  }
}
