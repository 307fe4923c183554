import { Socket } from 'node:net'
import { badOption } from 'hearsay-common'
import { checkPeerVersion, optionalDependencyError } from 'hearsay-common/node'
import type { Pool } from 'pg'
import { type PostgresPool, PostgresRecord } from './postgres-record.ts'
import { REQUEST_TIMEOUT_MS, type ServiceRecord } from './service-record.ts'

const FEATURE = 'a witness in PostgreSQL'

/** A failover's requests share a connection. A healthy cluster holds none, so no firewall can drop it unnoticed. */
const IDLE_TIMEOUT_MS = 2000

/**
 * Returns a record with its own connection to the database at a URL. The URL's parameters `record` and `schema` say
 * where the record is, and `pg` reads the others.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`
 */
export function postgresUrlRecord(text: string): ServiceRecord {
  const { href, searchParams } = parseUrl(text)
  const pool = new OwnPool(href)
  const location = { name: searchParams.get('record') ?? undefined, schema: searchParams.get('schema') ?? undefined }
  return Object.assign(new PostgresRecord(pool, location), { close: () => pool.end() })
}

/** An unescaped `/`, `?` or `#` in a password can leave a valid URL, with a part of the password as its host or path. */
function parseUrl(text: string): URL {
  const url = URL.parse(text.replace('@/', '@localhost/')) // the URL of a Unix socket has its host in a parameter
  if (url !== null && !isPasswordCut(url) && isDecodable(url.password)) return url
  const form = 'postgres://USER:PASSWORD@HOST:PORT/DATABASE, with one host'
  const advice = 'percent-encode any of / ? # @ % in the password and the parameters, as encodeURIComponent() does'
  throw badOption(`the URL of the witness must be ${form}: ${advice}`, 'witness')
}

function isPasswordCut({ pathname, search, hash }: URL): boolean {
  return `${pathname}${search}`.includes('@') || hash !== ''
}

function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text)
    return true
  } catch {
    return false
  }
}

/** A pool of one connection, which loads `pg` on first use. */
class OwnPool implements PostgresPool {
  readonly #url: string
  #pool: Promise<Pool> | undefined
  #socket: Socket | undefined

  constructor(url: string) {
    this.#url = url
  }

  async query(query: Parameters<PostgresPool['query']>[0]): ReturnType<PostgresPool['query']> {
    const pool = await (this.#pool ??= this.#open())
    try {
      return await pool.query(query)
    } catch (error) {
      this.#socket?.destroy() // the pool forgets the connection, but leaves it open if it lacks a password
      throw error
    }
  }

  async end(): Promise<void> {
    const pool = await this.#pool?.catch(() => undefined)
    await pool?.end()
  }

  async #open(): Promise<Pool> {
    const pg = await loadDriver()
    const pool = new pg.Pool({
      connectionString: this.#url,
      max: 1,
      connectionTimeoutMillis: REQUEST_TIMEOUT_MS,
      idleTimeoutMillis: IDLE_TIMEOUT_MS,
      allowExitOnIdle: true,
      fallback_application_name: 'hearsay',
      stream: () => (this.#socket = new Socket()),
    })
    return pool.on('error', () => {}) // an idle connection has failed, and the pool has discarded it
  }
}

async function loadDriver(): Promise<{ readonly Pool: typeof Pool }> {
  checkPeerVersion('pg', FEATURE)
  try {
    return (await import('pg')).default
  } catch (cause) {
    throw optionalDependencyError('pg', FEATURE, cause)
  }
}
