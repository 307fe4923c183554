import type { StorageWrite } from './record-storage.ts'

/** The storage keys of a log whose rows have consecutive numbers. The keys sort in the order of those numbers. */
export class RowKeys {
  /** The range that contains every row's key. */
  readonly from: string
  readonly to: string
  readonly #digits: number

  /** @param digits - How many hexadecimal digits follow the prefix. */
  constructor(prefix: string, digits: number) {
    this.from = prefix
    this.to = `${prefix}g`
    this.#digits = digits
  }

  keyOf(row: number): string {
    return this.from + row.toString(16).padStart(this.#digits, '0')
  }

  /** The inverse of {@link keyOf}. Returns undefined for any other key. */
  rowOf(key: string): number | undefined {
    const row = Number.parseInt(key.slice(this.from.length), 16)
    return row >= 0 && key === this.keyOf(row) ? row : undefined
  }

  /** Yields the writes that remove the rows from `first` up to, but not including, `end`. */
  *removals(first: number, end: number): Generator<StorageWrite> {
    for (let row = first; row < end; row++) yield [this.keyOf(row), undefined]
  }
}
