import { randomInt, Rng, sampleItems } from 'hearsay-common'
import type { Change, Row, Table } from '../../examples/keep-two-tables-equal/table.ts'

/** The number of ways in which a row can diverge. */
export const DRIFTS = 7

/** Two tables of random rows that are modified independently. */
export class DriftingTables {
  readonly #tables: readonly [local: Table, remote: Table]
  readonly #rng = new Rng(1)
  readonly #random = (): number => this.#rng.next()
  #made = 0

  constructor(local: Table, remote: Table) {
    this.#tables = [local, remote]
  }

  /** Inserts the same rows into both tables. */
  async fill(count: number): Promise<void> {
    const changes = Array.from({ length: count }, () => ({ before: undefined, after: this.#newRow() }))
    for (const table of this.#tables) await table.write(changes)
  }

  /**
   * Applies each kind of drift to `count` rows: updated on either side or both, deleted on either side, and inserted on
   * either side.
   */
  async drift(count: number): Promise<void> {
    const rows = sampleItems(await this.#tables[0].all(), 5 * count, this.#random)
    const part = (i: number): Row[] => rows.slice(i * count, (i + 1) * count)
    const changed = (row: Row): Change => ({ before: row, after: this.#changed(row) })
    const deleted = (row: Row): Change => ({ before: row, after: undefined })
    const added = (): Change => ({ before: undefined, after: this.#newRow() })
    const both = part(2)
    const [local, remote] = this.#tables
    await local.write([...part(0).map(changed), ...both.map(changed), ...part(3).map(deleted), ...part(0).map(added)])
    await remote.write([...part(1).map(changed), ...both.map(changed), ...part(4).map(deleted), ...part(1).map(added)])
  }

  /** Returns the rows of both tables, sorted by id. */
  async all(): Promise<[here: Row[], there: Row[]]> {
    const [local, remote] = await Promise.all(this.#tables.map((table) => table.all()))
    return [sorted(local ?? []), sorted(remote ?? [])]
  }

  #newRow(): Row {
    const id = `product-${++this.#made}`
    return {
      id,
      name: `${id}, as it was first`,
      price: randomInt(this.#random, 100_000),
      updated_at: 1_800_000_000_000,
    }
  }

  /** Every update gets a later timestamp than the previous one. */
  #changed(row: Row): Row {
    const number = ++this.#made
    return { ...row, name: `${row.id}, change ${number}`, updated_at: row.updated_at + number }
  }
}

function sorted(rows: readonly Row[]): Row[] {
  return [...rows].sort((a, b) => (a.id < b.id ? -1 : 1))
}
