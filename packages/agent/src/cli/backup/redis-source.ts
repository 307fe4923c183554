import { isIP } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { errorMessage, escapeForTerminal } from 'hearsay-common'
import { Cluster, Redis, type RedisOptions } from 'ioredis'
import { CliError, EXIT } from '../exit-codes.ts'

/** The deadline of a connection, and of each command. */
const TIMEOUT_MS = 10_000
/** How many keys one `SCAN` looks at. */
const SCAN_COUNT = 1000

/** What Redis has under a key. Only a string has a `value`. A key that is gone has the type `none`. */
export interface RedisEntry {
  readonly key: Buffer
  readonly type: string
  readonly value: Uint8Array | undefined
  /** In milliseconds since the Unix epoch, by this machine's clock, or `Infinity`. */
  readonly expiresAt: number
}

/** Reads a Redis server, or all primaries of a Redis Cluster. It writes nothing, and no error contains the password. */
export class RedisSource implements Disposable {
  /** The server's host and port. */
  readonly address: string
  /** The same with the database. */
  readonly id: string
  readonly #options: Omit<RedisOptions, 'replyMapping'> & { readonly host: string; readonly port: number }
  #client: Redis | Cluster
  /** Why the connection has failed. ioredis rejects the commands with only "Connection is closed". */
  #cause: unknown

  /** @throws {CliError} If the URL is invalid. */
  constructor(url: string, tls: Pick<ConnectionOptions, 'secureContext'> | undefined) {
    const { isTls, ...target } = parseUrl(url)
    if (tls !== undefined && !isTls) throw new CliError(EXIT.usage, 'certificates need TLS: use a rediss:// URL')
    this.address = `${target.host}:${target.port}`
    this.id = `${this.address}/${target.db}`
    this.#options = {
      ...target,
      ...(isTls && { tls: { ...tls, ...(isIP(target.host) === 0 && { servername: target.host }) } }),
      protocol: 2,
      lazyConnect: true,
      enableReadyCheck: false,
      connectTimeout: TIMEOUT_MS,
      commandTimeout: TIMEOUT_MS,
      retryStrategy: () => null, // a server that has restarted may be empty, which would look like a logout of everyone
    }
    this.#client = this.#watch(new Redis({ ...this.#options, db: 0 }))
  }

  connect(): Promise<void> {
    return this.#guard(async () => {
      const { host, port, db = 0, ...redisOptions } = this.#options
      await this.#client.connect()
      if (db > 0) await this.#client.select(db) // ioredis would stay in database 0 if this failed
      if (!(await this.#client.info('cluster')).includes('cluster_enabled:1')) return
      this.#client.disconnect()
      const options = {
        redisOptions,
        lazyConnect: true,
        clusterRetryStrategy: () => null,
        slotsRefreshTimeout: TIMEOUT_MS,
      }
      this.#client = this.#watch(new Cluster([{ host, port }], options))
      await this.#client.connect()
    })
  }

  /** Lists the keys that match a pattern. A key can appear twice. `visited` is roughly the fraction of all keys so far. */
  async *scan(pattern: string): AsyncGenerator<{ readonly keys: Buffer[]; readonly visited: number }> {
    const servers = this.#client instanceof Cluster ? this.#client.nodes('master') : [this.#client]
    for (const [done, server] of servers.entries()) {
      const size = await this.#guard(() => server.dbsize())
      let cursor = '0'
      let visited = 0
      do {
        const [next, keys] = await this.#guard(() => server.scanBuffer(cursor, 'MATCH', pattern, 'COUNT', SCAN_COUNT))
        cursor = next.toString()
        visited += SCAN_COUNT
        yield { keys, visited: (done + Math.min(1, visited / Math.max(1, size))) / servers.length }
      } while (cursor !== '0')
    }
  }

  /** Reads keys. A value that is longer than `maxBytes` is cut after one more byte. */
  read(keys: readonly Buffer[], maxBytes: number): Promise<RedisEntry[]> {
    const client = this.#client
    const unlessWrongType = (error: Error): undefined => {
      if (!error.message.startsWith('WRONGTYPE')) throw error
      return undefined
    }
    const readOne = async (key: Buffer): Promise<RedisEntry> => {
      const [type, value, ttlMs] = await Promise.all([
        client.type(key),
        client.getrangeBuffer(key, 0, maxBytes).catch(unlessWrongType),
        client.pttl(key),
      ])
      // GETRANGE gives an empty string for a missing key, so a key that came or went between the commands needs a check.
      const isUncertain = type === 'string' && value?.length === 0 && (await client.strlen(key)) > 0
      if (isUncertain || (type === 'none' && ttlMs !== -2)) return readOne(key)
      if (ttlMs === -2) return { key, type: 'none', value: undefined, expiresAt: 0 }
      return {
        key,
        type,
        value: type === 'string' ? value : undefined,
        expiresAt: ttlMs < 0 ? Infinity : Date.now() + ttlMs,
      }
    }
    return this.#guard(() => Promise.all(keys.map(readOne)))
  }

  [Symbol.dispose](): void {
    this.#client.disconnect()
  }

  #watch<Client extends Redis | Cluster>(client: Client): Client {
    client.on('error', (error: unknown) => (this.#cause ??= error))
    return client
  }

  /** The error has no `cause`, because ioredis attaches the failed command, and a server may quote its arguments. */
  async #guard<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (error) {
      const { password } = this.#options
      const cause = this.#cause ?? error
      const text = errorMessage(cause instanceof AggregateError ? cause.errors[0] : cause).split(
        ', with args',
        1,
      )[0] as string
      const problem = escapeForTerminal(password ? text.replaceAll(password, '***') : text)
      throw new CliError(EXIT.failed, `cannot read Redis on ${this.address}: ${problem}`)
    }
  }
}

/** No error quotes the URL, because it may contain a password. */
function parseUrl(text: string): {
  isTls: boolean
  host: string
  port: number
  db: number
  username: string
  password: string
} {
  try {
    const { protocol, hostname, port, pathname, username, password, search, hash } = new URL(text)
    if (/^rediss?:$/.test(protocol) && hostname !== '' && /^(?:\/\d{0,9})?$/.test(pathname) && search + hash === '')
      return {
        isTls: protocol === 'rediss:',
        host: hostname.replace(/^\[(.*)\]$/, '$1'),
        port: Number(port || 6379),
        db: Number(pathname.slice(1)),
        username: decodeURIComponent(username),
        password: decodeURIComponent(password),
      }
  } catch {
    // reported below
  }
  const form = 'redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]'
  throw new CliError(
    EXIT.usage,
    `the Redis URL must be ${form}, with special characters in the password percent-encoded`,
  )
}
