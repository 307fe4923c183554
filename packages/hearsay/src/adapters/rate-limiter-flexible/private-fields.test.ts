import flexible from 'rate-limiter-flexible'
import { expect, it } from 'vitest'
import { shardedMap } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { RateLimiterHearsay } from './index.ts'

async function start() {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const storeClient = (await net.createNode()).shardedMap('limits')
  return { net, limiter: new RateLimiterHearsay({ storeClient, points: 3, duration: 10, blockDuration: 60 }) }
}

it('does not replace a permanent ban with the block of a concurrent consume()', async () => {
  const { net, limiter } = await start()
  await net.settle(Promise.allSettled([limiter.consume('key', 4), limiter.block('key', 0)]))
  expect(await net.settle(limiter.get('key'))).toMatchObject({ msBeforeNext: -1 })
})

it('blocks a key if the base class does not call the override of `_afterConsume`', async () => {
  const { net, limiter } = await start()
  Reflect.set(limiter, '_afterConsume', Reflect.get(flexible.RateLimiterMemcache.prototype, '_afterConsume'))
  await expect(net.settle(limiter.consume('key', 4))).rejects.toMatchObject({ msBeforeNext: 60_000 })
  await net.advance(30_000)
  await expect(net.settle(limiter.consume('key'))).rejects.toMatchObject({ remainingPoints: 0 })
})
