import type { Client } from 'pg'
import type { Change, Row, Table } from './table.ts'

/** Expands one JSON parameter into a set of changes, each with its `before` and `after` row. */
const CHANGES = 'json_to_recordset($1) AS change(before products, after products)'
/** Conditional writes: a row that no longer matches `before` is skipped. */
const STATEMENTS = [
  `INSERT INTO products SELECT (after).* FROM ${CHANGES} WHERE before IS NULL ON CONFLICT DO NOTHING`,
  `UPDATE products SET name = (after).name, price = (after).price, updated_at = (after).updated_at
     FROM ${CHANGES} WHERE after IS NOT NULL AND products.id = (before).id AND products = before`,
  `DELETE FROM products USING ${CHANGES} WHERE after IS NULL AND products.id = (before).id AND products = before`,
]

/** The `products` table of a PostgreSQL database. */
export class PostgresTable implements Table {
  readonly #client: Client

  constructor(client: Client) {
    this.#client = client
  }

  async create(): Promise<void> {
    await this.#client.query(
      'CREATE TABLE products (id text PRIMARY KEY, name text NOT NULL, price integer NOT NULL, updated_at bigint NOT NULL)',
    )
  }

  all(): Promise<Row[]> {
    return this.#select('')
  }

  read(ids: readonly string[]): Promise<Row[]> {
    return this.#select('WHERE id = ANY($1)', [ids])
  }

  async write(changes: readonly Change[]): Promise<number> {
    let done = 0
    for (const statement of STATEMENTS) {
      const { rowCount } = await this.#client.query(statement, [JSON.stringify(changes)])
      done += rowCount ?? 0
    }
    return done
  }

  /** Casts `updated_at` to `float8`, because the driver returns `bigint` columns as strings. */
  async #select(condition: string, values: readonly unknown[] = []): Promise<Row[]> {
    const columns = 'id, name, price, updated_at::float8'
    const { rows } = await this.#client.query<Row>(`SELECT ${columns} FROM products ${condition}`, [...values])
    return rows
  }
}
