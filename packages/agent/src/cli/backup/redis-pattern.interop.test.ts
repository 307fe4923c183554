import fc from 'fast-check'
import { expect, it } from 'vitest'
import { startRedis } from '../../../../../test/support/redis-migration.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'
import { RedisPattern } from './redis-pattern.ts'

it('matches the same keys as Redis, and they all have its prefix', async (context) => {
  requirePeer('redis-server', context)
  const { redis } = await startRedis()
  const text = fc.string({ unit: fc.constantFrom(...'abc*?[]^-\\.\n'.split('')), minLength: 1, maxLength: 6 })
  const keys = [...new Set([...fc.sample(text, { numRuns: 2000, seed: 1 }), 'é', 'aé'])]
  await redis.mset(new Map(keys.map((key) => [key, ''])))
  await fc.assert(
    fc.asyncProperty(text, async (given) => {
      const pattern = new RedisPattern(given)
      const expected = (await redis.keys(given)).sort()
      expect(keys.filter((key) => pattern.matches(Buffer.from(key))).sort()).toEqual(expected)
      expect(expected.filter((key) => !key.startsWith(pattern.prefix))).toEqual([])
    }),
    { numRuns: 1000 },
  )
}, 60_000)
