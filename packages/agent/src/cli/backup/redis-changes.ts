import { type Redis, ReplyError } from 'ioredis'
import { addressOf } from './redis-endpoint.ts'
import { InvalidationParser } from './redis-invalidations.ts'
import type { RedisPattern } from './redis-pattern.ts'
import type { RedisSource, RedisState } from './redis-source.ts'

/** Beyond this many bytes of changed keys, the next pass reads all keys instead. */
const MAX_PENDING_BYTES = 16 * 2 ** 20

/**
 * Learns which keys of a Redis have changed, with two commands per server and call, and without changing its configuration.
 *
 * It asks each server to report them, with `CLIENT TRACKING` in broadcast mode. If a server or the user's permissions do
 * not allow that, it can only tell from `INFO` whether any key has changed.
 */
export class RedisChanges {
  readonly #source: RedisSource
  readonly #pattern: RedisPattern
  #trackers: Redis[] = []
  /** The changed keys, with one character for each byte. */
  readonly #keys = new Set<string>()
  #keyBytes = 0
  #writes: string | undefined
  /** Whether keys have changed that {@link #keys} lacks. */
  #isIncomplete = false

  constructor(source: RedisSource, pattern: RedisPattern) {
    this.#source = source
    this.#pattern = pattern
  }

  /** Whether Redis names the changed keys. */
  get isTracking(): boolean {
    return this.#trackers.length > 0
  }

  /** Call this before the first reading of the keys. @throws {RedisError} */
  async start(): Promise<void> {
    const { connections, servers } = this.#source
    const trackers = await connections.guard(() => Promise.all(servers.map((server) => this.#track(server))))
    const working = trackers.filter((tracker) => tracker !== undefined)
    if (working.length === servers.length) this.#trackers = working
    else for (const tracker of working) connections.close(tracker)
  }

  /**
   * Returns the keys that have changed since the previous call, or `all` if any key may have.
   * @throws {RedisError} If Redis is unreachable, or cannot be read completely.
   */
  async take(): Promise<RedisState & { readonly keys: Buffer[] | 'all' }> {
    const source = this.#source
    const state = await source.inspect()
    // A tracker answers only after it has sent all earlier changes.
    await source.connections.guard(() => Promise.all(this.#trackers.map((tracker) => tracker.ping())))
    const mayHaveWritten = state.writes === undefined || state.writes !== this.#writes
    const isIncomplete = this.isTracking ? this.#isIncomplete : mayHaveWritten
    const keys = isIncomplete ? 'all' : Array.from(this.#keys, (key) => Buffer.from(key, 'latin1'))
    this.#writes = state.writes
    this.#keys.clear()
    this.#keyBytes = 0
    this.#isIncomplete = false
    return { ...state, keys }
  }

  /** Returns undefined if the server refuses. RESP2 would also need the permission to subscribe to a channel. */
  async #track(server: Redis): Promise<Redis | undefined> {
    const { connections } = this.#source
    const tracker = await connections.toServer(addressOf(server), 3)
    const parser = new InvalidationParser(
      (key) => this.#add(key),
      () => (this.#isIncomplete = true),
    )
    try {
      await tracker.hello(3) // ioredis falls back to RESP2, in which the messages would not arrive
      await tracker.ping()
      tracker.stream.on('data', (chunk: Buffer) => parser.write(chunk))
      await tracker.call('client', 'tracking', 'on', 'bcast', 'prefix', this.#pattern.prefix)
      return tracker
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error
      connections.close(tracker)
      return undefined
    }
  }

  #add(key: Buffer): void {
    if (this.#isIncomplete || !this.#pattern.matches(key)) return
    const name = key.toString('latin1')
    if (!this.#keys.has(name)) this.#keyBytes += name.length
    this.#keys.add(name)
    this.#isIncomplete = this.#keyBytes > MAX_PENDING_BYTES
  }
}
