/** A growing column of numbers over a typed array: 1 to 8 bytes a cell, where an array of objects takes about 90. */
export class Column<A extends NumberArray> {
  #cells: A
  readonly #make: (length: number) => A
  #length = 0

  /** @param make how to make the typed array, e.g. `(n) => new Uint32Array(n)` */
  constructor(make: (length: number) => A, capacity = 16) {
    this.#make = make
    this.#cells = make(Math.max(1, capacity))
  }

  get length(): number {
    return this.#length
  }

  get(index: number): number {
    return this.#cells[index] as number
  }

  set(index: number, value: number): void {
    this.#cells[index] = value
  }

  push(value: number): void {
    if (this.#length === this.#cells.length) {
      const wider = this.#make(this.#length * 2)
      wider.set(this.#cells)
      this.#cells = wider
    }
    this.#cells[this.#length++] = value
  }

  /** Writes a cell that is there, or the one after the last. */
  put(index: number, value: number): void {
    if (index === this.#length) this.push(value)
    else this.set(index, value)
  }

  pop(): void {
    if (this.#length > 0) this.#length--
  }

  /** Takes the first cells away: the others move up, into less memory if they are few. */
  shift(count: number): void {
    const rest = this.#cells.subarray(Math.min(count, this.#length), this.#length)
    this.#length = rest.length
    if (this.#cells.length > FEW_CELLS && this.#length < this.#cells.length / 4) {
      this.#cells = this.#make(Math.max(FEW_CELLS, this.#length * 2))
    }
    this.#cells.set(rest)
  }
}

/** Below that nothing is saved by fewer. */
const FEW_CELLS = 16

/** What a column can stand on. */
export type NumberArray = Uint8Array | Uint16Array | Uint32Array | Int32Array | Float64Array
