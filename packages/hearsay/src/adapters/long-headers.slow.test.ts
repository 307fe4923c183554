import { expect, it } from 'vitest'
import { start } from '../../../../test/features/sharded-map/cluster.ts'
import { collectGarbage } from '../../../../test/support/heap.ts'
import { RateLimitStore } from './express-rate-limit/index.ts'

function heapInUse(): number {
  collectGarbage()
  return process.memoryUsage().heapUsed
}

it.each(['limiter', 'map'])('keeps no header in memory for a key of a %s that was cut from it', async (user) => {
  const { net, members } = await start(1)
  const [{ map }] = members
  const store = new RateLimitStore(map)
  const before = heapInUse()
  for (let i = 0; i < 1000; i++) {
    const key = Buffer.from(`${i} ${'x'.repeat(100_000)}`)
      .toString()
      .slice(0, 40)
    await net.settle<unknown>(user === 'map' ? map.set(key, 1) : store.increment(key))
  }
  expect(await net.settle(map.size())).toBe(1000)
  expect(heapInUse() - before).toBeLessThan(30e6)
})
