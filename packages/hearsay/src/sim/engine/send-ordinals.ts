/** Numbers each sender's messages within a tick, so that every message gets its own random numbers. */
export class SendOrdinals {
  /** For each sender, its last send tick and its message count in that tick, interleaved for cache locality. */
  #cells: Float64Array = new Float64Array(64)

  /** Returns the sender's next ordinal in this tick, starting at 0. */
  next(sender: number, tick: number): number {
    const cell = sender * 2
    if (cell >= this.#cells.length) this.#grow(cell)
    const ordinal = this.#cells[cell] === tick ? (this.#cells[cell + 1] as number) : 0
    this.#cells[cell] = tick
    this.#cells[cell + 1] = ordinal + 1
    return ordinal
  }

  #grow(cell: number): void {
    const grown = new Float64Array(Math.max(cell + 2, this.#cells.length * 2))
    grown.set(this.#cells)
    this.#cells = grown
  }
}
