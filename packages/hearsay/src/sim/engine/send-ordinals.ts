/**
 * Assigns a number to each message that a node sends within one tick. The number is part of the seed for the message's
 * random delay and loss.
 */
export class SendOrdinals {
  /** Two numbers per sender: the tick of its last send, and how many messages it has sent in that tick. */
  #cells: Float64Array = new Float64Array(64)

  /** Returns the ordinal of the sender's next message. Numbering restarts at 0 in each tick. */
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
