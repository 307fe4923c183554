import { createRequire } from 'node:module'
import current, { type RateLimiterAbstract, type RateLimiterRes } from 'rate-limiter-flexible'
import { RateLimiterHearsay } from '../../packages/hearsay/src/adapters/rate-limiter-flexible/index.ts'
import { inProject } from '../support/project.ts'
import { FLEXIBLE_VERSIONS, loadHost } from './hosts.ts'
import { hoursOf, type MapRun, mapParity, type Sides } from './map-run.ts'
import type { Parity } from './parity.ts'

type Host = typeof current
type Call = (limiter: RateLimiterAbstract) => Promise<unknown>

const HOUR_S = 3600
const KEYS = ['a', 7]

/** Loads the built adapter on top of another version of its base class. */
function adapterOn(host: Host): typeof RateLimiterHearsay {
  const require = createRequire(inProject('package.json'))
  const base = require.resolve('rate-limiter-flexible')
  const adapter = inProject('packages/hearsay/dist/cjs/rate-limiter-flexible-adapter.js')
  const loaded = require.cache[base]
  require.cache[base] = { exports: host, loaded: true } as never
  try {
    return (require(adapter) as { RateLimiterHearsay: typeof RateLimiterHearsay }).RateLimiterHearsay
  } finally {
    require.cache[base] = loaded
    Reflect.deleteProperty(require.cache, adapter)
  }
}

async function generate(run: MapRun, host: Host, Adapter: typeof RateLimiterHearsay): Promise<void> {
  const { redis } = run
  const ofStores = [
    { blockDuration: 4 * HOUR_S, blockOnConsumed: 6 },
    { inMemoryBlockOnConsumed: 5 },
    { inMemoryBlockOnConsumed: 5, inMemoryBlockDuration: HOUR_S },
  ]
  const settings = [
    {},
    { duration: 0 },
    { blockDuration: HOUR_S },
    { blockDuration: 7 * HOUR_S, keyPrefix: '' },
    ...(redis ? ofStores : []),
  ]
  const limiters = settings.map((own, i): Sides<RateLimiterAbstract> => {
    const options = { points: 3, duration: 3 * HOUR_S, keyPrefix: `limiter-${i}`, ...own }
    const maps = 'inMemoryBlockOnConsumed' in own ? run.maps.slice(0, 1) : run.maps // each instance has its own blocks
    return {
      ours: maps.map((storeClient) => new Adapter({ ...options, storeClient })),
      original: redis
        ? new host.RateLimiterRedis({ ...options, storeClient: redis })
        : new host.RateLimiterMemory(options),
    }
  })
  const describe = (result: unknown): unknown => {
    if (result instanceof Error) throw result
    if (typeof result !== 'object' || result === null) return result
    const { consumedPoints, remainingPoints, msBeforeNext, isFirstInDuration } = result as RateLimiterRes
    if (Number.isNaN(consumedPoints)) return null // version 2 misreads how ioredis reports a missing key
    return [consumedPoints, remainingPoints, hoursOf(msBeforeNext), redis && isFirstInDuration]
  }
  for (let step = 0; step < 300; step++) {
    const sides = run.pick(limiters)
    const key = run.pick(KEYS)
    const points = run.pick([1, 1, 2])
    const isEndless = Reflect.get(sides.original, 'duration') === 0
    const seconds = run.pick(redis && !isEndless ? [2, 6] : [2, 6, 0]) * HOUR_S
    const calls: Record<string, Call> = {
      consume: (limiter) => limiter.consume(key, points),
      customDuration: (limiter) => limiter.consume(key, points, { customDuration: redis && isEndless ? 0 : seconds }),
      penalty: (limiter) => limiter.penalty(key, points),
      reward: (limiter) => limiter.reward(key, points),
      block: (limiter) => limiter.block(key, seconds),
      set: (limiter) => limiter.set(key, 2 * points, seconds),
      get: (limiter) => limiter.get(key),
      delete: (limiter) => limiter.delete(key),
    }
    const name = run.pick([...Object.keys(calls), ...Array<string>(6).fill('consume')])
    await run.compare(
      `limiter ${limiters.indexOf(sides)}: ${name} ${key}, ${points} points, ${seconds} s`,
      sides,
      (limiter) =>
        (calls[name] as Call)(limiter).then(describe, (refusal: unknown) => ({ refused: describe(refusal) })),
    )
    if (step % 60 !== 59) continue
    await run.wait(run.pick([1, 2, 4]))
    if (!redis) await deleteWhere(limiters, ({ msBeforeNext }) => msBeforeNext < -1) // as its timers would have
  }
  if (!redis) await deleteWhere(limiters, () => true)
}

async function deleteWhere(
  limiters: readonly Sides<RateLimiterAbstract>[],
  test: (result: RateLimiterRes) => boolean,
): Promise<void> {
  for (const { original } of limiters)
    for (const key of KEYS) {
      const result = await original.get(key)
      if (result !== null && test(result)) await original.delete(key)
    }
}

const IN_MEMORY = [
  'isFirstInDuration follows RateLimiterRedis, because the two originals disagree.',
  'Fractions of points add up. In memory, they are cut off.',
]
const IN_REDIS = [
  'A ban without an end stays, as in memory. With Redis, the next consume() gives it the length of a window.',
  'Fractions of points and of seconds count exactly. Redis refuses the former, and rounds the latter.',
  'blockDuration never shortens a ban that another process sets at the same moment.',
]

export const parities: Parity[] = [
  mapParity(
    { name: 'rate-limiter-flexible 11 against RateLimiterMemory', needsRedis: false, differences: IN_MEMORY },
    (run) => generate(run, current, RateLimiterHearsay),
  ),
  mapParity(
    { name: 'rate-limiter-flexible 11 against RateLimiterRedis', needsRedis: true, differences: IN_REDIS },
    (run) => generate(run, current, RateLimiterHearsay),
  ),
  ...FLEXIBLE_VERSIONS.map((version) =>
    mapParity(
      { name: `rate-limiter-flexible ${version} against RateLimiterRedis`, needsRedis: true, differences: [] },
      async (run) => {
        const host = await loadHost<Host>(`flexible-${version}`)
        return generate(run, host, adapterOn(host))
      },
    ),
  ),
]
