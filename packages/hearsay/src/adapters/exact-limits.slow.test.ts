/** By default, a limiter answers with the count of the key's owner, or fails in the way that its host library expects. */
import rateLimitPlugin from '@fastify/rate-limit'
import { rateLimit } from 'express-rate-limit'
import { fastify } from 'fastify'
import { RateLimiterMemory } from 'rate-limiter-flexible'
import { describe, expect, it } from 'vitest'
import { KEYS, type Member, start } from '../../../../test/features/sharded-map/cluster.ts'
import { LIMITERS } from '../../../../test/features/sharded-map/limiters.ts'
import { RateLimitStore } from './express-rate-limit/index.ts'
import { createStore } from './fastify-rate-limit/index.ts'
import { KeyvStore } from './keyv/index.ts'
import { ThrottlerStore } from './nestjs-throttler/index.ts'
import { RateLimiterHearsay } from './rate-limiter-flexible/index.ts'

const CLIENTS = KEYS.slice(0, 20)

describe.each(Object.entries(LIMITERS))('%s', (_name, open) => {
  // regression: busy-worker-loosens-the-login-limit
  it.each(['is busy', 'has lost power'])('gives each request its own count while a worker %s', async (fault) => {
    const { net, members } = await start(4)
    const [sick, ...healthy] = members
    const limiters = healthy.map(({ map }) => open(map, {}))
    await net.advance(15_000)
    if (fault === 'is busy') net.block(sick.node, 400)
    else net.cutPower(sick.node)
    const startedAt = net.now
    const guess = (client: string): Promise<number[]> =>
      Promise.all([...limiters, ...limiters].map((hit) => hit(client)))
    const counts = await net.settle(Promise.all(CLIENTS.map(guess)))
    expect(counts.map((own) => own.sort((a, b) => a - b))).toEqual(CLIENTS.map(() => [1, 2, 3, 4, 5, 6]))
    expect(net.now - startedAt).toBeGreaterThanOrEqual(400)
  })

  it('never counts alone in a minority, not even before it knows that it has lost the quorum', async () => {
    const { net, members } = await start(3)
    const [a, b, alone] = members
    const hit = open(alone.map, {})
    await net.advance(15_000)
    net.partition([alone.node], [a.node, b.node])
    const outcomes = await net.settle(Promise.allSettled(CLIENTS.map(hit)))
    const answered = CLIENTS.filter((_, i) => outcomes[i]?.status === 'fulfilled')
    expect(answered.length).toBeLessThan(CLIENTS.length / 2) // only the keys that it owns, while its lease lasts
    expect((await net.settle(Promise.allSettled(CLIENTS.map(hit)))).map(({ status }) => status)).not.toContain(
      'fulfilled',
    )
  })
})

describe('a map that cannot count', () => {
  async function unavailable(): Promise<Member['map']> {
    const { net, members } = await start(3)
    const [a, b, alone] = members
    net.partition([alone.node], [a.node, b.node])
    await net.advance(60_000)
    return alone.map
  }

  it.each([
    [false, 'ERR_EMPTY_RING'],
    [true, undefined],
  ])('follows passOnStoreError: %s', async (passOnStoreError, code) => {
    const logger = { error(): void {}, warn(): void {} }
    const store = new RateLimitStore(await unavailable())
    const limiter = rateLimit({ store, passOnStoreError, logger, validate: false, keyGenerator: () => 'ip' })
    const error = await new Promise<unknown>((next) => void limiter({} as never, {} as never, next))
    expect((error as { code: string } | undefined)?.code).toBe(code)
  })

  it.each([
    [false, 500],
    [true, 200],
  ])('follows skipOnError: %s', async (skipOnError, status) => {
    const app = fastify()
    await app.register(rateLimitPlugin, { store: createStore(await unavailable()), skipOnError })
    expect((await app.get('/', () => 'ok').inject('/')).statusCode).toBe(status)
    await app.close()
  })

  it('leaves the count to insuranceLimiter, or rejects with an error', async () => {
    const options = { storeClient: await unavailable(), points: 3, duration: 0 }
    const insured = new RateLimiterHearsay({ ...options, insuranceLimiter: new RateLimiterMemory(options) })
    expect((await insured.consume('ip', 2)).remainingPoints).toBe(1)
    await expect(new RateLimiterHearsay(options).consume('ip')).rejects.toMatchObject({ code: 'ERR_EMPTY_RING' })
  })
})

describe('rate-limiter-flexible', () => {
  async function open() {
    const { net, members } = await start(2)
    const [a, b] = members.map(
      ({ map }) => new RateLimiterHearsay({ storeClient: map, points: 3, duration: 3600, blockDuration: 10 }),
    ) as [RateLimiterHearsay, RateLimiterHearsay]
    const consume = (key: string, points = 1): Promise<unknown> => a.consume(key, points).catch(() => {})
    const leftMs = async (key: string): Promise<number | undefined> => (await net.settle(b.get(key)))?.msBeforeNext
    return { net, a, b, consume, leftMs }
  }

  it('does not cut a ban or a window down to blockDuration after a reward or a penalty', async () => {
    const { net, a, consume, leftMs } = await open()
    await net.settle(Promise.all([a.block('banned', 0), consume('banned', 5), a.reward('banned'), consume('banned')]))
    await net.settle(Promise.all([a.penalty('fined', 5), consume('fined')]))
    expect([await leftMs('banned'), await leftMs('fined')]).toEqual([-1, expect.closeTo(3_600_000, -4)])
  })

  it('keeps a ban that arrives between the last request and its block', async () => {
    const { net, a, consume, leftMs } = await open()
    for (const key of CLIENTS) {
      await net.settle(Promise.all([consume(key, 4), a.block(key, 0)]))
      expect(await leftMs(key)).toBe(-1)
    }
  })
})

it('refuses the versions of its host libraries that would give it a wrong window', async () => {
  const { net, members } = await start(1)
  const [{ map }] = members
  const store = new (createStore(map))({ max: 5, timeWindow: 60_000 })
  const error = await net.settle(new Promise((resolve) => store.incr('ip', resolve, 5, -1)))
  expect(String(error)).toContain('@fastify/rate-limit 10')
  const throttler = new ThrottlerStore(map)
  const counting = Reflect.apply(throttler.increment.bind(throttler), undefined, ['ip', 60]) as Promise<unknown>
  await expect(net.settle(counting)).rejects.toThrow('@nestjs/throttler 6')
})

it('resets only counts, although the limiter has no prefix', async () => {
  const { net, members } = await start(2)
  const [{ map }] = members
  const limits = new RateLimitStore(map)
  const keyv = new KeyvStore(map)
  const steps = async (): Promise<unknown[]> => {
    await Promise.all([map.set('name', 'asha'), map.increment('credits', 7, { ttlMs: 60_000 }), keyv.set('k', 'v')])
    await Promise.all(CLIENTS.map((client) => limits.increment(client)))
    await limits.resetAll()
    return Promise.all([map.get('name'), map.get('credits'), keyv.get('k'), map.size()])
  }
  expect(await net.settle(steps())).toEqual(['asha', 7, 'v', 3])
})
