/** An entry without a TTL stays, or its write fails. */
import { expect, it } from 'vitest'
import { KEYS, start } from '../../../../test/features/sharded-map/cluster.ts'
import { RateLimitStore } from './express-rate-limit/index.ts'
import { RateLimiterHearsay } from './rate-limiter-flexible/index.ts'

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
