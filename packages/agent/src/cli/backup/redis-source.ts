import type { RedisValue } from 'hearsay/unstable/admin'
import { Cluster, type Redis } from 'ioredis'
import { RedisConnections, type RedisEndpoint } from './redis-endpoint.ts'

/** How many keys one `SCAN` looks at. */
const SCAN_COUNT = 1000
/** How often a key is read, if it comes, goes or changes its type between the commands. */
const MAX_READS = 10
/** Redis needs at most this many bytes for an element of a collection, beyond twice its content. */
const ELEMENT_OVERHEAD = 128
const EPOCH_FIELDS = ['run_id', 'master_replid', 'cmdstat_flushall', 'cmdstat_flushdb', 'cmdstat_swapdb']
const WRITE_FIELDS = ['rdb_changes_since_last_save', 'rdb_last_save_time', 'rdb_saves']
const LENGTH_COMMANDS = { hash: 'hlen', list: 'llen', set: 'scard' } as const

/** What Redis has under a key. */
export interface RedisEntry {
  readonly key: Buffer
  /** Undefined if Redis lacks the key. */
  readonly value: RedisValue | undefined
  /** In milliseconds since the Unix epoch, by this machine's clock, or `Infinity`. */
  readonly expiresAt: number
}

/** Which values {@link RedisSource.read} fetches. */
export interface ReadLimits {
  readonly maxBytes: number
  readonly takesCollections: boolean
}

/** What `INFO` tells about the data. A field is undefined if a server does not report enough for it. */
export interface RedisState {
  /** Changes when a server restarts, or a database is emptied or replaced. Only then can keys vanish all at once. */
  readonly epoch: string | undefined
  /** Changes with each write to any key. */
  readonly writes: string | undefined
}

type ServerInfo = ReadonlyMap<string, string>

/** Reads a Redis server, or all primaries of a Redis Cluster. It writes nothing, and never reconnects. */
export class RedisSource implements Disposable {
  readonly connections: RedisConnections
  /** The one server, or the primaries that the cluster had at the start. */
  readonly servers: readonly Redis[]
  readonly #client: Redis | Cluster

  private constructor(connections: RedisConnections, client: Redis | Cluster) {
    this.connections = connections
    this.#client = client
    this.servers = client instanceof Cluster ? client.nodes('master') : [client]
  }

  /** @throws {RedisError} */
  static async open(endpoint: RedisEndpoint): Promise<RedisSource> {
    const connections = new RedisConnections(endpoint)
    try {
      const source = new RedisSource(connections, await connections.guard(() => connections.toDatabase()))
      await source.inspect() // a server lists its commands only once it has run them
      return source
    } catch (error) {
      connections[Symbol.dispose]()
      throw error
    }
  }

  /** @throws {RedisError} If a scan of the servers could miss keys, or find outdated ones. */
  inspect(): Promise<RedisState> {
    return this.connections.guard(async () => {
      const infos = await Promise.all(this.servers.map(async (server) => parseInfo(await server.info('all'))))
      if (infos.some((info) => info.get('loading') === '1')) throw new Error('it is still loading its data')
      if (infos.some((info) => info.get('master_link_status') === 'down'))
        throw new Error('it is a replica that has lost its primary')
      if (this.#client instanceof Cluster) await this.#checkPrimaries(infos)
      const join = (fields: readonly string[], needed: string): string | undefined => {
        const values = infos.map((info) => fields.map((field) => info.get(field)).join(' '))
        return infos.every((info) => info.has(needed)) ? values.sort().join() : undefined
      }
      return { epoch: join(EPOCH_FIELDS, 'cmdstat_info'), writes: join(WRITE_FIELDS, 'rdb_changes_since_last_save') }
    })
  }

  /** Lists the keys that match a pattern. A key can appear twice. `visited` is roughly the fraction of all keys so far. */
  async *scan(pattern: string): AsyncGenerator<{ readonly keys: Buffer[]; readonly visited: number }> {
    const { servers, connections } = this
    for (const [done, server] of servers.entries()) {
      const size = await connections.guard(() => server.dbsize())
      let cursor = '0'
      let visited = 0
      do {
        const [next, keys] = await connections.guard(() =>
          server.scanBuffer(cursor, 'MATCH', pattern, 'COUNT', SCAN_COUNT),
        )
        cursor = next.toString()
        visited += SCAN_COUNT
        yield { keys, visited: (done + Math.min(1, visited / Math.max(1, size))) / servers.length }
      } while (cursor !== '0')
    }
  }

  /** Returns whether any key matches a pattern. */
  async has(pattern: string): Promise<boolean> {
    for await (const { keys } of this.scan(pattern)) if (keys.length > 0) return true
    return false
  }

  /** Reads keys. Of a value that is far above the limit, it fetches only the size. */
  read(keys: readonly Buffer[], limits: ReadLimits): Promise<RedisEntry[]> {
    return this.connections.guard(() =>
      Promise.all(
        keys.map(async (key) => {
          for (let reads = 0; reads < MAX_READS; reads++) {
            const entry = await this.#tryToRead(key, limits)
            if (entry !== undefined) return entry
          }
          throw new Error('a key keeps changing while it is read')
        }),
      ),
    )
  }

  [Symbol.dispose](): void {
    this.connections[Symbol.dispose]()
  }

  /** Each primary reports slots, so the sum is too small if another server has taken some over. */
  async #checkPrimaries(infos: readonly ServerInfo[]): Promise<void> {
    const slots = await Promise.all(this.servers.map(async (server) => ownSlotsOf(await server.cluster('NODES'))))
    const isComplete = slots.reduce((sum, count) => sum + count, 0) === 16_384
    if (!isComplete || infos.some((info) => info.get('role') !== 'master'))
      throw new Error('the primaries of its cluster are changing, or do not serve all slots')
  }

  /** Returns undefined if the replies contradict each other. A transaction would need more permissions. */
  async #tryToRead(key: Buffer, { maxBytes, takesCollections }: ReadLimits): Promise<RedisEntry | undefined> {
    const client = this.#client
    const [type, bytes, ttlMs] = await Promise.all([
      client.type(key),
      client.getrangeBuffer(key, 0, maxBytes).catch(unlessWrongType),
      client.pttl(key),
    ])
    if (ttlMs === -2) return { key, value: undefined, expiresAt: 0 }
    const expiresAt = ttlMs < 0 ? Infinity : Date.now() + ttlMs
    if (type === 'none') return undefined
    if (type === 'string') {
      // GETRANGE gives an empty string for a missing key.
      const isTorn =
        bytes === undefined || (bytes.length === 0 && (await client.strlen(key).catch(unlessWrongType)) !== 0)
      return isTorn
        ? undefined
        : { key, value: bytes.length > maxBytes ? { type: 'large' } : { type, bytes }, expiresAt }
    }
    if (!takesCollections || (type !== 'hash' && type !== 'list' && type !== 'set'))
      return { key, value: { type: 'other', name: type }, expiresAt }
    const value = await this.#readCollection(key, type, maxBytes).catch(unlessWrongType)
    return value && { key, value, expiresAt }
  }

  async #readCollection(key: Buffer, type: 'hash' | 'list' | 'set', maxBytes: number): Promise<RedisValue | undefined> {
    const client = this.#client
    // The length comes first, because measuring a collection blocks Redis for a time that grows with it.
    const length = await client[LENGTH_COMMANDS[type]](key)
    if (length > maxBytes / 2) return { type: 'large' }
    const memory = (await client.memory('USAGE', key, 'SAMPLES', 0)) ?? 0
    if (memory > 2 * maxBytes + length * ELEMENT_OVERHEAD) return { type: 'large' }
    const items = await this.#readItems(key, type)
    return items.length === 0 ? undefined : { type, items }
  }

  #readItems(key: Buffer, type: 'hash' | 'list' | 'set'): Promise<Buffer[]> {
    if (type === 'list') return this.#client.lrangeBuffer(key, 0, -1)
    if (type === 'set') return this.#client.smembersBuffer(key)
    // For the lowercase name, ioredis would build an object, and garble the fields that are not UTF-8.
    return this.#client.callBuffer('HGETALL', key) as Promise<Buffer[]>
  }
}

function unlessWrongType(error: Error): undefined {
  if (!error.message.startsWith('WRONGTYPE')) throw error
  return undefined
}

function parseInfo(text: string): ServerInfo {
  const lines = text.split('\r\n').filter((line) => line.includes(':'))
  return new Map(lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]))
}

/** Counts the slots of the server that has answered `CLUSTER NODES`. */
function ownSlotsOf(nodes: unknown): number {
  const own = String(nodes)
    .split('\n')
    .find((line) => line.includes('myself'))
  const ranges = (own ?? '').trim().split(' ').slice(8)
  return ranges
    .filter((range) => !range.startsWith('[')) // a slot that is moving is listed a second time
    .map((range) => range.split('-').map(Number))
    .reduce((sum, [first = 0, last = first]) => sum + last - first + 1, 0)
}
