import { EventEmitter } from 'node:events'
import { setImmediate } from 'node:timers/promises'
import * as current from 'express-rate-limit'
import { RedisStore } from 'rate-limit-redis'
import { RateLimitStore } from '../../packages/hearsay/src/adapters/express-rate-limit/index.ts'
import { HOUR } from '../simulation/whole-node/plan.ts'
import { loadHost } from './hosts.ts'
import { hoursOf, type MapRun, mapParity, type Sides } from './map-run.ts'
import type { Parity } from './parity.ts'

type Host = typeof current

interface Side {
  readonly store: current.Store
  readonly limiter: current.RateLimitRequestHandler
}

const KEYS = ['10.0.0.1', '::1', 'a|b', 'half \ud83d', 'x'.repeat(2000)]
const SKIPS = [{}, { skipSuccessfulRequests: true }, { skipFailedRequests: true }]

/** Sends one request through the middleware. Its handler answers with `status`. */
async function request({ limiter }: Side, key: string, status: number): Promise<unknown> {
  const incoming = { key, rateLimit: undefined as current.RateLimitInfo | undefined }
  const response = Object.assign(new EventEmitter(), { statusCode: 429, writableEnded: true })
  const error = await new Promise((resolve) => {
    const next = (failure: unknown): void => ((response.statusCode = status), resolve(failure))
    void limiter(incoming as never, Object.assign(response, { refuse: resolve }) as never, next)
  })
  response.emit('finish')
  await setImmediate()
  const { remaining, resetTime } = incoming.rateLimit ?? {}
  await limiter.getKey(key) // it follows the decrement, which the middleware does not await
  return [error, response.statusCode, remaining, hoursOf(Number(resetTime) - Date.now())]
}

async function generate(run: MapRun, { rateLimit, MemoryStore }: Host): Promise<void> {
  const { redis } = run
  const limiters = SKIPS.map((skip, i): Sides<Side> => {
    const options = {
      ...skip,
      windowMs: run.pick([2, 5]) * HOUR,
      limit: run.pick([1, 3]),
      validate: false,
      legacyHeaders: false,
    }
    const open = (store: current.Store): Side => ({
      store,
      limiter: rateLimit({
        ...options,
        store,
        keyGenerator: (incoming) => Reflect.get(incoming, 'key') as string,
        handler: (_, response) => (Reflect.get(response, 'refuse') as () => void)(),
      }),
    })
    const sendCommand = (name = '', ...rest: string[]): Promise<string> => redis?.call(name, ...rest) as Promise<string>
    return {
      ours: run.maps.map((map) => open(new RateLimitStore(map, i === 0 ? {} : { prefix: `limiter ${i}` }))),
      original: open(redis ? new RedisStore({ prefix: `${i}:`, sendCommand }) : new MemoryStore()),
    }
  })
  const keys = [run.pick(KEYS), run.pick(KEYS)]
  for (let step = 0; step < 120; step++) {
    const sides = run.pick(limiters)
    const key = run.pick(keys)
    const status = run.pick([200, 401])
    const compare = (name: string, action: (side: Side) => Promise<unknown>): Promise<void> =>
      run.compare(`limiter ${limiters.indexOf(sides)}: ${name} ${key.slice(0, 10)}`, sides, action)
    if (step % 20 === 19) await run.wait(run.pick([1, 2, 3]))
    else if (step % 50 === 25 && !redis) await compare('resetAll', async ({ store }) => store.resetAll?.())
    else if (step % 13 === 12) await compare('resetKey', async ({ store }) => store.resetKey(key))
    else if (step % 4 === 3) await compare('getKey', async ({ limiter }) => (await limiter.getKey(key))?.totalHits || 0)
    else await compare(`request ${status}`, (side) => request(side, key, status))
  }
  for (const { original } of limiters) await original.store.shutdown?.()
}

const differences = [
  'get() of an unknown key gives undefined, as MemoryStore does, and not NaN hits.',
  'decrement() stops at 0 and starts no window, as in MemoryStore. Redis would give the client a credit that never expires.',
  'Limiters with one prefix and different windows are refused, because the shorter window would reset the other limit.',
]

export const parities: Parity[] = [
  mapParity({ name: 'express-rate-limit 8 against MemoryStore', needsRedis: false, differences: [] }, (run) =>
    generate(run, current),
  ),
  mapParity({ name: 'express-rate-limit 8 against rate-limit-redis', needsRedis: true, differences }, (run) =>
    generate(run, current),
  ),
  ...[6, 7].map((major) =>
    mapParity(
      { name: `express-rate-limit ${major} against rate-limit-redis`, needsRedis: true, differences: [] },
      async (run) => generate(run, await loadHost<Host>(`express-rate-limit-${major}`)),
    ),
  ),
]
