import { addAbortListener } from 'node:events'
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

/** The server gives up before the client does. It would not notice that a client has gone while its query waits for a lock. */
const LIMIT_LOCK_WAIT = `SET LOCAL lock_timeout = ${REQUEST_TIMEOUT_MS - 500}`

/** What `CREATE TABLE IF NOT EXISTS` reports if another node creates the table at the same moment. */
const CREATED_MEANWHILE: readonly unknown[] = [
  SQL_STATES.uniqueViolation,
  SQL_STATES.duplicateTable,
  SQL_STATES.duplicateObject,
]

/** The part of a `Pool` of the package `pg` that {@link postgresRecord} uses. */
export interface PostgresPool {
  query(query: { text: string }): Promise<unknown>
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
 * const pool = new Pool({ connectionString: process.env['DATABASE_URL'], connectionTimeoutMillis: 3000 })
 * await using node = await createNode({ witness: postgresRecord(pool, { name: 'shop' }) })
 */
export function postgresRecord(pool: PostgresPool, options: PostgresRecordOptions = {}): WitnessRecord {
  if (typeof pool === 'string')
    throw badOption('postgresRecord() takes a pool: pass a URL as the option witness itself')
  checkValue('pool', pool, withMethods('a Pool of the package pg', 'query'))
  return new PostgresRecord(pool, checkOptions(options, { name: 'string', schema: 'string' }))
}

/** Each request is one message, and so one transaction that leaves no state behind, as PgBouncer's pooling requires. */
export class PostgresRecord implements WitnessRecord {
  readonly name: string
  readonly #pool: PostgresPool
  readonly #row: string
  readonly #table: string
  /** Resolves once the pool has finished the last query whose caller has stopped waiting. */
  #abandoned: Promise<unknown> | undefined

  constructor(pool: PostgresPool, { name = DEFAULT_RECORD_NAME, schema }: PostgresRecordOptions) {
    this.name = `postgres:${checkRecordName(name)}`
    this.#pool = pool
    this.#row = literal(name)
    this.#table = schema ? `"${schema.replaceAll('"', '""')}".${TABLE}` : TABLE
  }

  async read({ signal }: WitnessRecordOptions): Promise<string | undefined> {
    const value = `SELECT left(value, ${MAX_RECORD_BYTES}) FROM ${this.#table} WHERE name = ${this.#row}`
    const text = `SELECT (${value}) AS value, current_setting('transaction_read_only') AS read_only`
    const [row] = await this.#run(text, signal).catch((error: unknown) => {
      throw postgresError(error, this.#table)
    })
    const found = row as { readonly value: string | null; readonly read_only: string }
    if (found.read_only === 'on') throw readOnlyError() // a replica's value may be old
    return found.value ?? undefined
  }

  async compareAndSet(expected: string | undefined, next: string, { signal }: WitnessRecordOptions): Promise<boolean> {
    const write =
      expected === undefined
        ? `INSERT INTO ${this.#table} (name, value) VALUES (${this.#row}, ${literal(next)}) ON CONFLICT (name) DO NOTHING`
        : `UPDATE ${this.#table} SET value = ${literal(next)} WHERE name = ${this.#row} AND value = ${literal(expected)}`
    try {
      const written = await this.#run(`${write} RETURNING 1`, signal)
      return written.length > 0
    } catch (error) {
      // With a default isolation level above READ COMMITTED, the loser of two writes fails instead of matching no row.
      if (codeOf(error) === SQL_STATES.serializationFailure) return false
      throw postgresError(error, this.#table)
    }
  }

  /** Runs a statement, and creates the table if the statement misses it. */
  async #run(text: string, signal: AbortSignal): Promise<readonly unknown[]> {
    try {
      return await this.#query(text, signal)
    } catch (error) {
      if (codeOf(error) !== SQL_STATES.undefinedTable) throw error
      await this.#createTable(signal)
      return this.#query(text, signal)
    }
  }

  async #createTable(signal: AbortSignal): Promise<void> {
    try {
      await this.#query(createTableStatement(this.#table), signal)
    } catch (error) {
      if (codeOf(error) === SQL_STATES.insufficientPrivilege) throw missingTableError(this.#table)
      if (!CREATED_MEANWHILE.includes(codeOf(error))) throw error
    }
  }

  async #query(statement: string, signal: AbortSignal): Promise<readonly unknown[]> {
    await this.#abandoned // otherwise, connections that hang would fill the application's pool
    signal.throwIfAborted()
    // A pool discards the connection after a timeout.
    const query = { text: `${LIMIT_LOCK_WAIT}; ${statement}`, query_timeout: REQUEST_TIMEOUT_MS }
    const pending = this.#pool.query(query) as Promise<[unknown, { readonly rows: readonly unknown[] }]>
    using _ = addAbortListener(signal, () => (this.#abandoned = Promise.allSettled([pending])))
    const [, { rows }] = await pending
    return rows
  }
}

/** Returns an expression for a text. A message with two statements can have no parameters, and base64 needs no escaping. */
function literal(text: string): string {
  return `convert_from(decode('${Buffer.from(text).toString('base64')}', 'base64'), 'UTF8')`
}
