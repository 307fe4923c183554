import { isIP } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import { errorMessage, escapeForTerminal } from 'hearsay-common'
import { Cluster, Redis, type RedisOptions } from 'ioredis'
import { CliError, EXIT } from '../exit-codes.ts'

/** The deadline of a connection, and of each command. */
const TIMEOUT_MS = 10_000

/** Redis cannot be read. */
export class RedisError extends CliError {
  constructor(address: string, problem: string) {
    super(EXIT.failed, `cannot read Redis on ${address}: ${problem}`)
  }
}

/** One server. */
export interface RedisAddress {
  readonly host: string
  readonly port: number
}

/** The Redis that a URL names. It outlives its connections. */
export class RedisEndpoint {
  /** The server's host and port. */
  readonly address: string
  /** The same with the database. */
  readonly id: string
  readonly db: number
  readonly options: Omit<RedisOptions, 'replyMapping'>
  /** The servers to try: the URL's, and the known nodes of its Redis Cluster. */
  seeds: readonly [RedisAddress, ...RedisAddress[]]

  /** @throws {CliError} If the URL is invalid. */
  constructor(url: string, tls: Pick<ConnectionOptions, 'secureContext'> | undefined) {
    const { isTls, host, port, db, username, password } = parseUrl(url)
    if (tls !== undefined && !isTls) throw new CliError(EXIT.usage, 'certificates need TLS: use a rediss:// URL')
    this.address = `${host}:${port}`
    this.id = `${this.address}/${db}`
    this.db = db
    this.seeds = [{ host, port }]
    this.options = {
      username,
      password,
      ...(isTls && { tls: { ...tls, ...(isIP(host) === 0 && { servername: host }) } }),
      protocol: 2,
      lazyConnect: true,
      enableReadyCheck: false,
      connectTimeout: TIMEOUT_MS,
      commandTimeout: TIMEOUT_MS,
      retryStrategy: () => null, // the import must learn of each gap, because the server may have lost its data in it
    }
  }
}

/** The connections of one attempt to read Redis. None of them reconnects, and no error contains the password. */
export class RedisConnections implements Disposable {
  readonly #endpoint: RedisEndpoint
  /** Why each connection has failed, if it has. ioredis rejects the commands with only "Connection is closed". */
  readonly #clients = new Map<Redis | Cluster, unknown>()

  constructor(endpoint: RedisEndpoint) {
    this.#endpoint = endpoint
  }

  /** Connects to the URL's database, or to its whole Redis Cluster. */
  async toDatabase(): Promise<Redis | Cluster> {
    const endpoint = this.#endpoint
    const { db, seeds, options: redisOptions } = endpoint
    const isKnownCluster = seeds.length > 1
    if (!isKnownCluster) {
      const server = await this.toServer(seeds[0])
      if (db > 0) await server.select(db) // ioredis would stay in database 0 if this failed
      if (!(await server.info('cluster')).includes('cluster_enabled:1')) return server
      this.close(server)
    }
    const options = {
      redisOptions,
      lazyConnect: true,
      clusterRetryStrategy: () => null,
      slotsRefreshTimeout: TIMEOUT_MS,
    }
    const cluster = await this.#connect(new Cluster([...seeds], options))
    endpoint.seeds = [seeds[0], ...cluster.nodes('all').map(addressOf)]
    return cluster
  }

  toServer(address: RedisAddress, protocol: 2 | 3 = 2): Promise<Redis> {
    return this.#connect(new Redis({ ...this.#endpoint.options, ...address, protocol }))
  }

  /**
   * Turns a failure into a {@link RedisError}. That has no `cause`, because ioredis attaches the failed command, and a server may
   * quote its arguments.
   */
  async guard<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (error) {
      const { address, options } = this.#endpoint
      const cause = this.#clients.values().find((found) => found !== undefined) ?? error
      const [text = ''] = errorMessage(cause instanceof AggregateError ? cause.errors[0] : cause).split(
        ', with args',
        1,
      )
      const problem = escapeForTerminal(options.password ? text.replaceAll(options.password, '***') : text)
      throw new RedisError(address, problem)
    }
  }

  close(client: Redis | Cluster): void {
    this.#clients.delete(client)
    client.disconnect()
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients.keys()) this.close(client)
  }

  async #connect<Client extends Redis | Cluster>(client: Client): Promise<Client> {
    const clients = this.#clients
    clients.set(client, undefined)
    client.on('error', (error: unknown) => clients.has(client) && clients.set(client, clients.get(client) ?? error))
    await client.connect()
    return client
  }
}

/** Returns the server of a connection. */
export function addressOf({ options: { host = '', port = 0 } }: Redis): RedisAddress {
  return { host, port }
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
