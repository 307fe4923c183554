/** Helpers for the stores of sessions, rate limits and caches. */
import { BoundedMap, badOption, checkOptions, HearsayError, numbers, type Rule } from 'hearsay-common'
import { DEFAULT_TIMEOUT_MS } from '../ring/index.ts'
import type { ShardedMap } from './api.ts'
import { MAX_TIMEOUT_MS, MOVING_MS } from './client.ts'
import { SLOW_MS } from './routing.ts'
import type { Sum } from './count.ts'
import type { CountLimits } from './counters.ts'
import { countKey } from './fit-key.ts'
import { prefixOf } from './protocol/eviction-order.ts'
import type { ScannedEntry } from './scan.ts'
import type { OpenShardedMap } from './sharded-map.ts'
import { COUNTS, MAX_TTL_MS, OPERATIONS, type Penalty } from './wire.ts'

/** The rule for a store's option `timeoutMs`. */
export const STORE_TIMEOUT: Rule = numbers(1, MAX_TIMEOUT_MS)
const MAX_CHILDREN = 64
/** How many keys {@link forEachEntry} works on at once. */
const BATCH = 100

/** The options of the stores for rate limiters. */
export interface LimiterOptions {
  /** Separates this limiter's counts from those of other limiters on the same map. */
  readonly prefix?: string | undefined
  /**
   * Makes the limit approximate: after a key's owner has not answered for this many milliseconds, this process counts
   * the request locally. By default, the limit is exact: a request waits for its count, and fails after 30 seconds.
   *
   * A request can wait longer in two cases: up to a second while a deploy moves the key, and up to 8 seconds in a
   * process that has just started.
   *
   * With 0, no request waits, and each process sends its counts every 250 ms. A client can then exceed its limit until
   * all processes have learned its total. Use 0 for a general limit, and not for logins. Reading a count still waits
   * for its owner.
   *
   * Setting and deleting a count always wait for the key's holders. They fail after `timeoutMs` or a second, whichever
   * is longer. If `timeoutMs` is 0 or not set, they fail after 30 seconds.
   */
  readonly timeoutMs?: number | undefined
}

/**
 * A sharded map, or a promise of one. With a promise, an application can build its middleware before its node has
 * started.
 */
export type ShardedMapSource = ShardedMap | PromiseLike<ShardedMap>

/** A store's map, which may have been given as a promise that has not resolved yet. */
export class StoreMap {
  /** Undefined until the promise has resolved. */
  current: OpenShardedMap<unknown> | undefined
  readonly #promise: Promise<void>
  readonly #waiting = new Set<() => unknown>()
  readonly #timeoutMs: number

  /**
   * @param onMap - Called once the map is there. If that fails, or the promise gives no map, so does each operation.
   * @throws {HearsayError} `ERR_BAD_OPTION`
   */
  constructor(
    source: ShardedMapSource,
    timeoutMs: number = DEFAULT_TIMEOUT_MS,
    onMap?: (map: OpenShardedMap<unknown>) => void,
  ) {
    const accept = (given: ShardedMap): void => {
      const map = checkMap(given)
      onMap?.(map)
      this.current = map
      for (const run of this.#waiting) run() // at once, so that no later operation overtakes them
    }
    this.#timeoutMs = timeoutMs
    const isPromise = typeof Reflect.get(Object(source), 'then') === 'function'
    this.#promise = isPromise ? Promise.resolve(source).then(accept) : Promise.resolve(accept(source as ShardedMap))
    this.#promise.catch(() => {}) // each operation reports it
  }

  /** Runs an operation now, or once the map is there. */
  use<T>(operation: (map: OpenShardedMap<unknown>) => Promise<T>): Promise<T> {
    if (this.current !== undefined) return operation(this.current)
    return new Promise((resolve, reject) => {
      const run = (): unknown => this.#waiting.delete(run) && resolve((async () => this.use(operation))())
      const fail = (error: Error): unknown => this.#waiting.delete(run) && reject(error)
      const message = `the promise of a sharded map has not resolved within ${this.#timeoutMs} ms`
      const deadline = AbortSignal.timeout(this.#timeoutMs)
      deadline.addEventListener('abort', () => fail(new HearsayError('ERR_TIMEOUT', message)))
      this.#waiting.add(run)
      this.#promise.catch(fail)
    })
  }
}

function checkMap(map: ShardedMap): OpenShardedMap<unknown> {
  if (typeof Reflect.get(Object(map), 'getEntry') !== 'function')
    throw badOption('a store needs a sharded map: pass the result of "node.shardedMap(name)", or a promise of it')
  return map as OpenShardedMap<unknown>
}

/** Runs an action on each entry of a scan, for several entries at once. */
export async function forEachEntry(
  pages: AsyncIterable<ScannedEntry[]>,
  action: (entry: ScannedEntry) => unknown,
): Promise<void> {
  for await (const page of pages) while (page.length > 0) await Promise.all(page.splice(-BATCH).map(action))
}

/** The counts of one rate limiter, under `PREFIX|KEY`. A client's window starts with its first request. */
export class Limiter {
  readonly prefix: string
  readonly #map: StoreMap
  readonly #start: string
  readonly #limits: CountLimits
  readonly #children = new BoundedMap<string, Limiter>(MAX_CHILDREN)
  readonly #create: (name: string) => Limiter

  /** @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(
    map: ShardedMapSource,
    options: LimiterOptions,
    defaultPrefix = '',
    onMap?: (map: OpenShardedMap<unknown>) => void,
  ) {
    const rules = { prefix: 'string', timeoutMs: numbers(0, MAX_TIMEOUT_MS) } as const
    const { prefix = defaultPrefix, timeoutMs } = checkOptions(options, rules)
    this.prefix = prefix
    this.#create = (name) => new Limiter(this.#map.current ?? map, { timeoutMs, prefix: `${prefix} ${name}` })
    this.#map = new StoreMap(map, undefined, onMap)
    this.#start = countKey(prefix, '')
    this.#limits = { silenceMs: timeoutMs, writeMs: timeoutMs ? Math.max(timeoutMs, MOVING_MS) : undefined }
  }

  /** Whether each request waits for the key's owner. */
  get isExact(): boolean {
    return this.#limits.silenceMs === undefined
  }

  /** Returns a limiter that has the same options as this one, but separate counts, for example for one route. */
  child(name: string): Limiter {
    if (!this.#children.has(name)) this.#children.set(name, this.#create(name))
    return this.#children.get(name) as Limiter
  }

  add(key: unknown, amount: number, windowMs: number, penalty?: Penalty): Promise<Sum> {
    return this.#run(key, COUNTS.add, amount, windowMs, penalty) as Promise<Sum>
  }

  /** Takes one request back. The count never drops below 0, and a window that has ended does not start again. */
  refund(key: unknown): Promise<Sum | undefined> {
    return this.#run(key, COUNTS.refund, -1)
  }

  get(key: unknown): Promise<Sum | undefined> {
    return this.#run(key, COUNTS.read)
  }

  /**
   * Sets a key's count, and starts a new window. A value above `limit` bans the key for that window. A later penalty
   * replaces the ban only if the penalty's `factor` is above 0.
   */
  set(key: unknown, value: number, windowMs: number, limit: number): Promise<Sum> {
    return this.#run(key, COUNTS.set, value, windowMs, { limit, blockMs: windowMs, factor: 0 }) as Promise<Sum>
  }

  /** Bans a key, and raises its count to `value`. A longer ban stays in force. Only for an exact limiter. */
  block(key: unknown, value: number, blockMs: number): Promise<Sum> {
    return this.#run(key, COUNTS.block, value, blockMs) as Promise<Sum>
  }

  /** Resolves with the count that the key had. */
  reset(key: unknown): Promise<Sum | undefined> {
    return this.#run(key, COUNTS.reset)
  }

  resetAll(): Promise<void> {
    const operation = { type: OPERATIONS.count, condition: COUNTS.reset, ttlMs: Infinity }
    // Without a prefix, any key looks like this limiter's own.
    const isOwn = ({ key, label }: ScannedEntry): boolean =>
      prefixOf(key) === this.#start && (this.#start !== '' || label.class === 'count')
    const { writeMs = DEFAULT_TIMEOUT_MS } = this.#limits
    return this.#map.use(async (map) => {
      map.assertReachable()
      await map.flush({ timeoutMs: writeMs }) // so that the owners know this process's keys
      const pages = map.scan({ prefix: this.#start, timeoutMs: writeMs })
      await forEachEntry(pages, (entry) => isOwn(entry) && map.count(entry.key, operation, this.#limits))
      await map.clearClasses({ classes: [], timeoutMs: writeMs })
    })
  }

  /** Runs a `count` operation. The key can have any type, because it comes from the application's key generator. */
  #run(key: unknown, condition: number, argument = 0, windowMs = Infinity, given?: Penalty): Promise<Sum | undefined> {
    const ttlMs = toTtl(windowMs)
    const penalty = given && { ...given, blockMs: toTtl(given.blockMs) }
    if (!Number.isFinite(argument) || Number.isNaN(ttlMs + (penalty?.blockMs ?? 0)))
      return Promise.reject(
        badOption(`a rate limiter needs numbers, but adds ${argument} in a window of ${windowMs} ms`),
      )
    const operation = { type: OPERATIONS.count, condition, ttlMs, argument, penalty }
    const name = this.#start + countKey('', String(key))
    const isRead = condition === COUNTS.read && this.#limits.silenceMs === 0 // this process's count may be of any age
    const limits = isRead ? { ...this.#limits, silenceMs: SLOW_MS } : this.#limits
    return this.#map.use((map) => map.count(name, operation, limits))
  }
}

function toTtl(ms: number): number {
  return ms > MAX_TTL_MS ? Infinity : Math.max(1, Math.ceil(ms))
}
