import { Redis } from 'ioredis'
import type { ShardedMap } from '../../packages/hearsay/src/plugins.ts'
import { type MapCluster, start } from '../features/sharded-map/cluster.ts'
import { HOUR, pick, randomStream } from '../simulation/whole-node/plan.ts'
import type { Parity, Step } from './parity.ts'

/** Each wait lasts this much longer than its hours, so that no side is exactly at the end of a window. */
const MARGIN_MS = 20_000
/** The Redis database that these comparisons have to themselves. */
const DATABASE = 7

/**
 * One run of a store on a sharded map with two members, beside its original. Windows and TTLs are whole hours, so the
 * time that an operation takes never changes a result. Only {@link wait} moves `Date.now()`.
 */
export class MapRun {
  readonly steps: Step[] = []
  readonly maps: readonly ShardedMap[]
  /** Empty if the original is in memory. */
  readonly redisUrl: string
  readonly redis: Redis | undefined
  now: number = Date.now()
  readonly #net: MapCluster['net']
  readonly #random: () => number

  constructor({ net, members }: MapCluster, seed: number, redisUrl: string) {
    this.#net = net
    this.#random = randomStream(seed, 'operations')
    this.maps = members.map(({ map }) => map)
    this.redisUrl = redisUrl && `${redisUrl}/${DATABASE}`
    this.redis = redisUrl === '' ? undefined : new Redis(this.redisUrl)
  }

  pick<T>(items: readonly T[]): T {
    return pick(items, this.#random)
  }

  /** Runs an action on the original, and on one of our members. It must resolve with the failures that it expects. */
  async compare<T>(
    operation: string,
    { ours, original }: Sides<T>,
    action: (side: T) => Promise<unknown>,
  ): Promise<void> {
    this.steps.push({
      operation,
      ours: await this.#net.settle(action(this.pick(ours))),
      original: await action(original),
    })
  }

  /** Lets time pass for the map, for `Date.now()`, and for the keys in Redis. */
  async wait(hours: number): Promise<void> {
    const ms = hours * HOUR + MARGIN_MS
    this.steps.push({ operation: `wait ${hours} h`, ours: undefined, original: undefined })
    this.now += ms
    await this.#net.advance(200) // a TTL travels as a duration, so none may be on its way during the skip
    await this.#net.fastForward(ms)
    const { redis } = this
    if (redis === undefined) return
    for (const key of await redis.keys('*')) {
      const leftMs = await redis.pttl(key)
      if (leftMs > 0) await redis.pexpire(key, leftMs - ms)
    }
  }
}

/** The same object of a host library on each member, and on the original store. */
export interface Sides<T> {
  readonly ours: readonly T[]
  readonly original: T
}

/** Returns a comparison whose operations come from `generate`. */
export function mapParity(about: Omit<Parity, 'run'>, generate: (run: MapRun) => Promise<void>): Parity {
  return {
    ...about,
    async run(seed, redisUrl) {
      const cluster = await start(2, {}, seed, { trace: 'off', checkInvariants: false })
      const run = new MapRun(cluster, seed, redisUrl)
      const now = Object.getOwnPropertyDescriptor(Date, 'now') as PropertyDescriptor
      Date.now = () => run.now
      try {
        await run.redis?.flushdb()
        await generate(run)
        return run.steps
      } finally {
        Object.defineProperty(Date, 'now', now)
        run.redis?.disconnect()
      }
    },
  }
}

/** Rounds a duration to hours. A negative one, which stands for no end, stays as it is. */
export function hoursOf(ms: number): number {
  return ms < 0 ? ms : Math.round(ms / HOUR)
}
