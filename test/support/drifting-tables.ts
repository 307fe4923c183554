import type { Change, Row, Table } from '../../examples/keep-two-tables-equal/table.ts'
import { below, drawn, Rng } from '../../packages/hearsay/src/base/rng.ts'

/** Ways in which a row comes to differ. */
export const DRIFTS = 7

/** Two tables of random rows whose owners write without asking each other. */
export class DriftingTables {
  readonly #tables: readonly [here: Table, there: Table]
  readonly #rng = new Rng(1)
  readonly #random = (): number => this.#rng.next()
  #made = 0

  constructor(here: Table, there: Table) {
    this.#tables = [here, there]
  }

  /** The same rows in both. */
  async fill(count: number): Promise<void> {
    const changes = Array.from({ length: count }, () => ({ before: undefined, after: this.#newRow() }))
    for (const table of this.#tables) await table.write(changes)
  }

  /** So many rows each are changed here, there, on both sides, deleted here, there, and new here, there. */
  async drift(count: number): Promise<void> {
    const rows = drawn(await this.#tables[0].all(), 5 * count, this.#random)
    const part = (i: number): Row[] => rows.slice(i * count, (i + 1) * count)
    const changed = (row: Row): Change => ({ before: row, after: this.#changed(row) })
    const deleted = (row: Row): Change => ({ before: row, after: undefined })
    const added = (): Change => ({ before: undefined, after: this.#newRow() })
    const both = part(2)
    const [here, there] = this.#tables
    await here.write([...part(0).map(changed), ...both.map(changed), ...part(3).map(deleted), ...part(0).map(added)])
    await there.write([...part(1).map(changed), ...both.map(changed), ...part(4).map(deleted), ...part(1).map(added)])
  }

  /** All rows of both, ordered by id. */
  async all(): Promise<[here: Row[], there: Row[]]> {
    const [here, there] = await Promise.all(this.#tables.map((table) => table.all()))
    return [sorted(here ?? []), sorted(there ?? [])]
  }

  #newRow(): Row {
    const id = `product-${++this.#made}`
    return { id, name: `${id}, as it was first`, price: below(this.#random, 100_000), updated_at: 1_800_000_000_000 }
  }

  /** Each change of all is later than the one before. */
  #changed(row: Row): Row {
    const number = ++this.#made
    return { ...row, name: `${row.id}, change ${number}`, updated_at: row.updated_at + number }
  }
}

function sorted(rows: readonly Row[]): Row[] {
  return [...rows].sort((a, b) => (a.id < b.id ? -1 : 1))
}
