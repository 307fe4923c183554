/**
 * A growable array of numbers, backed by a typed array. Each number takes 1 to 8 bytes. An array of objects would take
 * about 90 bytes per element.
 */
export class Column<A extends NumberArray> {
  #cells: A
  readonly #allocate: (length: number) => A
  #length = 0

  /** @param allocate - Creates the typed array, for example `(n) => new Uint32Array(n)`. */
  constructor(allocate: (length: number) => A, capacity = 16) {
    this.#allocate = allocate
    this.#cells = allocate(Math.max(1, capacity))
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
      const grown = this.#allocate(this.#length * 2)
      grown.set(this.#cells)
      this.#cells = grown
    }
    this.#cells[this.#length++] = value
  }

  /** Overwrites an existing cell, or appends one if `index` equals the length. */
  put(index: number, value: number): void {
    if (index === this.#length) this.push(value)
    else this.set(index, value)
  }

  pop(): void {
    if (this.#length > 0) this.#length--
  }
}

/** The typed arrays that can back a column. */
export type NumberArray = Uint8Array | Uint16Array | Uint32Array | Int32Array | Float64Array
