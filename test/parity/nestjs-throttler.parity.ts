import { ThrottlerStorageRedisService } from '@nest-lab/throttler-storage-redis'
import { type ThrottlerStorage, ThrottlerStorageService } from '@nestjs/throttler'
import { ThrottlerStore } from '../../packages/hearsay/src/adapters/nestjs-throttler/index.ts'
import { HOUR } from '../simulation/whole-node/plan.ts'
import { hoursOf, type MapRun, mapParity } from './map-run.ts'
import type { Parity } from './parity.ts'

const WINDOW_HOURS = 3

/** The two originals disagree with each other, so each gets the operations in which it is the model. */
async function generate(run: MapRun): Promise<void> {
  const { redis } = run
  const memory = new ThrottlerStorageService()
  const original = redis ? new ThrottlerStorageRedisService(redis) : memory
  const sides = { ours: run.maps.map((map) => new ThrottlerStore(map)), original }
  const blocks = redis ? [WINDOW_HOURS, 7] : [0, 1, WINDOW_HOURS, 7]
  const throttlers = blocks.map((hours, i) => ({
    name: `throttler ${i}`,
    limit: run.pick([1, 3, 5]),
    blockMs: hours * HOUR,
  }))
  /** When each blocked client's first refusal was. */
  const blockedAt = new Map<string, number>()
  for (let step = 0; step < 150; step++) {
    if (step % 25 === 24) await run.wait(run.pick(redis ? [1, 2, 4] : [WINDOW_HOURS, 4]))
    const { name, limit, blockMs } = run.pick(throttlers)
    const key = `${name} ${run.pick(['a', 'a', 'b'])}` // the guard also puts the name into the key
    const sinceMs = run.now - (blockedAt.get(key) ?? -Infinity)
    if (redis && sinceMs > 0 && sinceMs < blockMs) continue
    await run.compare<ThrottlerStorage>(key, sides, async (storage) => {
      const record = await storage.increment(key, WINDOW_HOURS * HOUR, limit, blockMs, name)
      if (!record.isBlocked) return { hits: record.totalHits, hours: hoursOf(1000 * record.timeToExpire) }
      if (sinceMs >= blockMs) blockedAt.set(key, run.now)
      return { blockedHours: hoursOf(1000 * record.timeToBlockExpire) }
    })
  }
  memory.onApplicationShutdown()
}

const BLOCKED = 'While a client is blocked, totalHits keeps rising, and timeToExpire is the end of the block.'
const IN_MEMORY = [
  'A window starts with its first request, as with Redis. In memory, each request expires by itself.',
  BLOCKED,
]
const IN_REDIS = [
  "A new window starts after a block, as in Nest's own storage. Redis carries requests over from the block, and repeats a short block until the window ends.",
  "A blockDuration of 0 works, as in Nest's own storage. Redis fails the request.",
  BLOCKED,
]

export const parities: Parity[] = [
  mapParity(
    { name: '@nestjs/throttler 6 against its storage in memory', needsRedis: false, differences: IN_MEMORY },
    generate,
  ),
  mapParity(
    { name: '@nestjs/throttler 6 against @nest-lab/throttler-storage-redis', needsRedis: true, differences: IN_REDIS },
    generate,
  ),
]
