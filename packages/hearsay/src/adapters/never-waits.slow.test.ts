/** With `timeoutMs: 0`, no request waits for a limiter, and a client exceeds its limit by no more than the guide says. */
import { randomInt } from 'hearsay-common'
import { expect, it } from 'vitest'
import { type Member, start } from '../../../../test/features/sharded-map/cluster.ts'
import { LIMITERS } from '../../../../test/features/sharded-map/limiters.ts'
import { randomStream } from '../../../../test/simulation/whole-node/plan.ts'
import { sample } from '../../../../test/support/size.ts'
import { RateLimitStore } from './express-rate-limit/index.ts'
import { ThrottlerStore } from './nestjs-throttler/index.ts'
import { RateLimiterHearsay } from './rate-limiter-flexible/index.ts'

const NEVER = { timeoutMs: 0 }
const LIMIT = 200
/** 250 ms and two round trips. */
const PERIOD_MS = 250 + 3

const express = LIMITERS['express-rate-limit'] as (typeof LIMITERS)[string]

it.each(Object.entries(LIMITERS))(
  'answers for %s at once, and adds the counts of all processes up',
  async (_name, open) => {
    const { net, members, all } = await start(3, {}, 1, { latency: 10 })
    const limiters = members.map(({ map }) => open(map, NEVER))
    const startedAt = net.now
    for (const count of [1, 2]) for (const hit of limiters) expect(new Set(await all(hit))).toEqual(new Set([count]))
    expect(net.now - startedAt).toBeLessThan(1)
    await net.advance(300)
    expect(new Set(await all(open(members[0].map, {})))).toEqual(new Set([7]))
  },
)

it.each(Object.entries(LIMITERS))(
  'lets 5 of 600 parallel requests pass a limit of 5 in %s by default',
  async (_name, open) => {
    const { net, members } = await start(3, {}, 1, { latency: 0.5 })
    const limiters = members.map(({ map }) => open(map, {}))
    const counts = await net.settle(
      Promise.all(limiters.flatMap((hit) => Array.from({ length: 200 }, () => hit('ip')))),
    )
    expect(counts.sort((a, b) => a - b)).toEqual(Array.from({ length: 600 }, (_, i) => i + 1))
  },
)

it('hands its counts over when its process leaves, and hears of a reset, a refund and a new window', async () => {
  const { net, members, all } = await start(3, {}, 1, { latency: 0.5 })
  const [a, b, c] = members.map(({ map }) => new RateLimitStore(map, NEVER)) as [
    RateLimitStore,
    RateLimitStore,
    RateLimitStore,
  ]
  const seenBy = async (store: RateLimitStore): Promise<unknown[]> => {
    await net.advance(300)
    return [...new Set(await all(async (key) => (await store.get(key))?.totalHits))]
  }
  for (let i = 0; i < 3; i++) await all((key) => c.increment(key))
  await all((key) => c.decrement(key))
  await net.settle(members[2].node.leave())
  expect(await seenBy(a)).toEqual([2])
  await all((key) => a.increment(key).then(() => b.resetKey(key)))
  expect([await seenBy(a), await seenBy(b)]).toEqual([[undefined], [undefined]])
  await all((key) => a.increment(key))
  await net.advance(58_000)
  await all((key) => b.increment(key))
  expect(await seenBy(b)).toEqual([2])
  await net.advance(2000)
  expect([await seenBy(a), await seenBy(b)]).toEqual([[undefined], [undefined]])
})

it.each(['crashes', 'blocks'])('refuses no client that stays below its limit while an owner %s', async (fault) => {
  const { net, members } = await start(3)
  const store = new RateLimitStore(members[0].map, NEVER)
  store.init({ windowMs: 1000 })
  let highest = 0
  for (let i = 0; i < 30; i++) {
    const hit = async (): Promise<unknown> => (highest = Math.max((await store.increment(`${i}`)).totalHits, highest))
    net.setTimeout(() => void net.setInterval(() => void hit(), 70), 33 * i)
  }
  await net.advance(1500)
  if (fault === 'crashes') net.crash(members[2].node)
  else net.block(members[2].node, 1400)
  await net.advance(9000)
  expect(highest).toBe(15)
})

it.each([0, 190])('keeps a block that begins with requests which are %i ms apart', async (apartMs) => {
  const { net, members } = await start(3)
  const options = { storeClient: members[0].map, points: 5, duration: 1, blockDuration: 600, ...NEVER }
  const limiter = new RateLimiterHearsay(options)
  const passes = (): Promise<boolean> => net.settle(limiter.consume('k').then(Boolean, () => false))
  for (let i = 0; i < 6; i++) await passes().then(() => net.advance(apartMs))
  await net.settle(limiter.penalty('k'))
  await net.advance(3000)
  expect(await passes()).toBe(false)
})

it('leaves an exact limiter on its map exact during a flood of keys, and resets counts that it has not sent', async () => {
  const { net, members } = await start(3, { maxBytes: 4_000_000 })
  const general = new RateLimitStore(members[0].map, NEVER)
  await net.settle(express(members[1].map, { prefix: 'login' })('victim'))
  for (let i = 0; i < 1100; i++) void general.increment(`${i}`)
  expect(await net.settle(express(members[0].map, { prefix: 'login' })('victim'))).toBe(2)
  await net.advance(1000)
  await net.settle(general.increment('last').then(() => general.resetAll()))
  await net.advance(1000)
  expect((await net.settle(general.increment('last'))).totalHits).toBe(1)
})

it('gives the window after a reset its whole length, although another process remembers the old one', async () => {
  const { net, members } = await start(2)
  const open = ({ map }: Member) => new RateLimiterHearsay({ storeClient: map, points: 5, duration: 60, ...NEVER })
  const [a, b] = [open(members[0]), open(members[1])]
  await net.settle(b.consume('k').then(() => net.sleep(50_000)))
  await net.settle(a.delete('k').then(() => net.sleep(1000)))
  await net.settle(b.consume('k').then(() => net.sleep(1000)))
  expect((await net.settle(a.get('k')))?.msBeforeNext).toBeGreaterThan(57_000)
})

it.for(['nestjs', 'flexible'])('keeps the counts of logins while a flood fills another limiter (%s)', async (kind) => {
  const { net, members, all } = await start(1, { maxBytes: 100_000 })
  const [{ map }] = members
  const hit = async (name: string, key: string): Promise<number> => {
    if (kind === 'nestjs') return (await new ThrottlerStore(map).increment(key, 60_000, 5, 0, name)).totalHits
    const limiter = new RateLimiterHearsay({ storeClient: map, keyPrefix: name, points: 5, duration: 60 })
    return (await limiter.consume(key)).consumedPoints
  }
  await net.settle(hit('login', 'admin').then(() => net.sleep(10)))
  for (let i = 0; i < 4; i++) await all((key) => hit('general', `${i} ${key}`))
  expect(await net.settle(hit('login', 'admin'))).toBe(2)
})

it('leaves an exact limiter exact in a process that gets requests while it starts', async () => {
  const { net, add } = await start(0)
  const { node, map } = await add({}, { dataDir: '/data', join: 'n0' })
  await net.settle(map.ready().then(() => express(map, {})('admin')))
  await net.settle(node.leave())
  expect(await net.settle(express((await net.restart(node)).shardedMap('m'), {})('admin'))).toBe(2)
})

it('stores its counts when the only process stops', async () => {
  const { net, add } = await start(0)
  const { node, map, warnings } = await add({}, { dataDir: '/data' })
  const hit = express(map, NEVER)
  await net.settle(map.ready())
  for (let i = 0; i < 1000; i++) void hit(`${i}`)
  await net.settle(node.leave())
  const counts = (await net.restart(node)).shardedMap('m')
  expect([await net.settle(counts.size()), warnings]).toEqual([1000, []])
})

it("asks the owner when a count is read or deleted, and adds the process's own requests", async () => {
  const { net, members } = await start(2)
  const open = ({ map }: Member) => new RateLimiterHearsay({ storeClient: map, points: 5, duration: 60, ...NEVER })
  const [a, b] = [open(members[0]), open(members[1])]
  await net.settle(a.consume('k', 2).then(() => net.sleep(300)))
  expect((await net.settle(b.consume('k').then(() => b.get('k'))))?.consumedPoints).toBe(3)
  expect(await net.settle(b.consume('new').then(() => b.delete('new')))).toBe(true)
})

it.for(sample([1, 2, 3, 4, 5, 6]))('holds its bound through floods, deploys and crashes (%i)', async (seed) => {
  const { net, members, add } = await start(3, { maxBytes: 4_000_000 }, seed, { latency: 0.5, trace: 'off' })
  const random = randomStream(seed, 'requests')
  const serverOf = (member: Member) => ({ ...member, hit: express(member.map, NEVER) })
  const servers = members.map(serverOf)
  /** The times during which some keys had no owner that answered, or that had all of their counts. */
  const faults: { from: number; to: number }[] = []
  const clients: { key: string; requests: { at: number; server: string; count: number }[] }[] = []
  const stops = [net.setInterval(() => void clients.push({ key: `client-${clients.length}`, requests: [] }), 900)]
  let junk = 0
  stops.push(
    net.setInterval(() => {
      for (const [i, { key, requests }] of clients.slice(-8).entries()) {
        const server = servers[randomInt(random, servers.length)] as (typeof servers)[number]
        const request = { at: net.now, server: server.node.name, count: Infinity }
        if (randomInt(random, 8) > i) continue
        requests.push(request)
        void server.hit(key).then((count) => (request.count = count))
      }
      for (let i = 0; i < 4; i++) void servers[0]?.hit(`junk-${junk++}`) // more keys than a process remembers
    }, 10),
  )
  for (const how of ['deploy', 'crash', 'deploy', 'crash']) {
    await net.advance(6000 + randomInt(random, 2000))
    const from = net.now
    if (how === 'crash') net.crash((servers.shift() as Member).node)
    const member = await add()
    await net.settle(member.map.ready())
    servers.push(serverOf(member))
    if (how === 'deploy') await net.settle((servers.shift() as Member).node.leave())
    else faults.push({ from: from - 400, to: net.now + 500 })
  }
  for (const stop of stops) stop()
  await net.advance(1000)

  let judged = 0
  for (const { key, requests } of clients) {
    const passed = requests.filter(({ count }) => count <= LIMIT)
    const reachedAt = requests[LIMIT - 1]?.at ?? Infinity
    expect(
      requests.slice(0, LIMIT).filter(({ count }) => count > LIMIT),
      `${key} was limited early`,
    ).toEqual([])
    for (const name of new Set(passed.map(({ server }) => server))) {
      const own = passed.filter(({ server }) => server === name)
      expect(own.length, `${key} on ${name}`).toBeLessThanOrEqual(LIMIT)
      const excess = own.filter(({ at }) => at > reachedAt + PERIOD_MS)
      if (faults.some(({ from, to }) => from < (requests.at(-1)?.at ?? 0) && to > (requests[0]?.at ?? 0))) continue
      judged += Number(excess.length > 0)
      expect((excess.at(-1)?.at ?? 0) - (excess[0]?.at ?? 0), `${key} on ${name}`).toBeLessThanOrEqual(PERIOD_MS)
    }
  }
  expect(judged).toBeGreaterThan(5)
})
