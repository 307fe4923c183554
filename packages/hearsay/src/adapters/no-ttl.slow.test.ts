/** An entry without a TTL stays, or its write fails. */
import { expect, it } from 'vitest'
import { KEYS, start } from '../../../../test/features/sharded-map/cluster.ts'
import { CONDITIONS, OPERATIONS, type OpenShardedMap } from '../features/sharded-map/index.ts'
import { RateLimitStore } from './express-rate-limit/index.ts'
import { KeyvStore } from './keyv/index.ts'
import { RateLimiterHearsay } from './rate-limiter-flexible/index.ts'

const OPTIONS = { maxBytes: 100_000 }

it('keeps the Keyv entries without a TTL that version 0.7.0 has stored as evictable', async () => {
  const { net, add, all } = await start(0)
  const { node, map } = await add(OPTIONS, { dataDir: '/data' })
  const old = map as OpenShardedMap<unknown>
  const operation = { type: OPERATIONS.cache, condition: CONDITIONS.always, ttlMs: Infinity }
  await net.settle(old.change('::draft', { ...operation, argument: old.encode('text') }, {}))
  await net.settle(node.leave())
  const upgraded = (await net.restart(node)).shardedMap('m', OPTIONS)
  const pages = Object.assign(new KeyvStore(upgraded, { evict: true }), { namespace: 'pages' })
  await net.settle(upgraded.ready().then(() => net.sleep(1000)))
  await all((key) => pages.set(key, 'x'.repeat(1000)))
  await net.advance(5000)
  expect(await all((key) => pages.has(key))).toContain(false)
  expect(await net.settle(new KeyvStore(upgraded).get('draft'))).toBe('text')
})

it('keeps the points of a limiter whose points never expire, and refuses new keys in a full map', async () => {
  const { members, all } = await start(1, { maxBytes: 50_000 })
  const quota = new RateLimiterHearsay({ storeClient: members[0].map, points: 5, duration: 0 })
  const isCounted = await all((key) => quota.consume(key).then(Boolean, () => false))
  expect(await all((key) => quota.get(key).then(Boolean))).toEqual(isCounted)
  expect(isCounted.filter(Boolean).length).toBeLessThan(KEYS.length)
})

it("does not count a client's requests in the application's own number of the same name", async () => {
  const { net, members, codeOf } = await start(1)
  const [{ map }] = members
  await net.settle(map.increment('credits:asha', 7))
  expect(await codeOf(new RateLimitStore(map).increment('credits:asha'))).toBe('ERR_BAD_OPTION')
  expect(await net.settle(map.get('credits:asha'))).toBe(7)
})
