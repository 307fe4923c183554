import { badOption, checkOptions, checkValue, withMethods } from 'hearsay-common'
import type { WitnessRecord, WitnessRecordOptions } from '../../host/witness-record.ts'
import {
  codeOf,
  createTableStatement,
  missingTableError,
  postgresError,
  readOnlyError,
  SQL_STATES,
} from './postgres-errors.ts'
import { checkRecordName, DEFAULT_RECORD_NAME, MAX_RECORD_BYTES, REQUEST_TIMEOUT_MS } from './service-record.ts'

const TABLE = 'hearsay_witness'

/** What `CREATE TABLE IF NOT EXISTS` reports if another node creates the table at the same moment. */
const CREATED_MEANWHILE: readonly unknown[] = [
  SQL_STATES.uniqueViolation,
  SQL_STATES.duplicateTable,
  SQL_STATES.duplicateObject,
]

/** The part of a `Pool` of the package `pg` that {@link postgresRecord} uses. */
export interface PostgresPool {
  query(query: { text: string; values: unknown[] }): Promise<{ readonly rows: readonly unknown[] }>
}

/** Options for {@link postgresRecord}. */
export interface PostgresRecordOptions {
  /** The name of the row, which each cluster in a database needs for itself. Default: `'hearsay'`. */
  readonly name?: string | undefined
  /** The schema of the table `hearsay_witness`. Default: the connection's search path. */
  readonly schema?: string | undefined
}

/**
 * Returns a witness record in PostgreSQL that uses your application's pool. Pass it as the option `witness`.
 *
 * The record is one row of the table `hearsay_witness`, which is created if it is missing. End the pool only after the
 * node has left. A pool whose connections are all busy delays a failover, so prefer the database's URL as `witness`,
 * unless the connection needs more than a URL can say.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 * @example
 * const { Pool } = await import('pg')
 * const pool = new Pool({ connectionString: process.env['DATABASE_URL'] })
 * await using node = await createNode({ witness: postgresRecord(pool, { name: 'shop' }) })
 */
export function postgresRecord(pool: PostgresPool, options: PostgresRecordOptions = {}): WitnessRecord {
  if (typeof pool === 'string')
    throw badOption('postgresRecord() takes a pool: pass a URL as the option witness itself')
  checkValue('pool', pool, withMethods('a Pool of the package pg', 'query'))
  return new PostgresRecord(pool, checkOptions(options, { name: 'string', schema: 'string' }))
}

/** Each request is one unnamed statement outside a transaction, as PgBouncer's transaction pooling requires. */
export class PostgresRecord implements WitnessRecord {
  readonly name: string
  readonly #pool: PostgresPool
  readonly #row: string
  readonly #table: string

  constructor(pool: PostgresPool, { name = DEFAULT_RECORD_NAME, schema }: PostgresRecordOptions) {
    this.name = `postgres:${checkRecordName(name)}`
    this.#pool = pool
    this.#row = name
    this.#table = schema ? `"${schema.replaceAll('"', '""')}".${TABLE}` : TABLE
  }

  async read({ signal }: WitnessRecordOptions): Promise<string | undefined> {
    const value = `SELECT left(value, ${MAX_RECORD_BYTES}) FROM ${this.#table} WHERE name = $1`
    const text = `SELECT (${value}) AS value, current_setting('transaction_read_only') AS read_only`
    const [row] = await this.#run(text, [this.#row], signal).catch((error: unknown) => {
      throw postgresError(error, this.#table)
    })
    const found = row as { readonly value: string | null; readonly read_only: string }
    if (found.read_only === 'on') throw readOnlyError() // a replica's value may be old
    return found.value ?? undefined
  }

  async compareAndSet(expected: string | undefined, next: string, { signal }: WitnessRecordOptions): Promise<boolean> {
    const insert = `INSERT INTO ${this.#table} (name, value) VALUES ($1, $2) ON CONFLICT (name) DO NOTHING RETURNING 1`
    const update = `UPDATE ${this.#table} SET value = $2 WHERE name = $1 AND value = $3 RETURNING 1`
    try {
      const written = await (expected === undefined
        ? this.#run(insert, [this.#row, next], signal)
        : this.#run(update, [this.#row, next, expected], signal))
      return written.length > 0
    } catch (error) {
      // With a default isolation level above READ COMMITTED, the loser of two writes fails instead of matching no row.
      if (codeOf(error) === SQL_STATES.serializationFailure) return false
      throw postgresError(error, this.#table)
    }
  }

  /** Runs a statement, and creates the table if the statement misses it. */
  async #run(text: string, values: string[], signal: AbortSignal): Promise<readonly unknown[]> {
    try {
      return await this.#query(text, values, signal)
    } catch (error) {
      if (codeOf(error) !== SQL_STATES.undefinedTable) throw error
      await this.#createTable(signal)
      return this.#query(text, values, signal)
    }
  }

  async #createTable(signal: AbortSignal): Promise<void> {
    try {
      await this.#query(createTableStatement(this.#table), [], signal)
    } catch (error) {
      if (codeOf(error) === SQL_STATES.insufficientPrivilege) throw missingTableError(this.#table)
      if (!CREATED_MEANWHILE.includes(codeOf(error))) throw error
    }
  }

  async #query(text: string, values: string[], signal: AbortSignal): Promise<readonly unknown[]> {
    signal.throwIfAborted()
    const query = { text, values, query_timeout: REQUEST_TIMEOUT_MS } // a pool discards the connection after a timeout
    return (await this.#pool.query(query)).rows
  }
}
