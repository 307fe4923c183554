import { describe, expect, it } from 'vitest'
import { shardedMap } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import type { ShardedMap, ShardedMapOptions } from './index.ts'

/** Starts a server with a data directory for each name. */
async function startServers(names: readonly string[], options?: ShardedMapOptions<number>) {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const nodes = []
  for (const name of names) nodes.push(await net.createNode({ name, join: names, dataDir: '/data' }))
  const maps = nodes.map((node) => node.shardedMap<number>('shop', options))
  await net.settle(Promise.all(maps.map((map) => map.ready())))
  await net.advance(15_000)
  return { net, nodes, first: maps[0] as ShardedMap<number>, last: maps.at(-1) as ShardedMap<number> }
}

describe('a sharded map with the default settings', () => {
  // regression: ten-second-outage-loses-confirmed-writes
  it.each([
    { names: ['a', 'b'], outageMs: 10_000 },
    { names: ['a', 'b', 'c'], outageMs: 60_000 },
  ])('confirms no write on both sides while one of $names is cut off for $outageMs ms', async ({ names, outageMs }) => {
    const { net, nodes, first, last } = await startServers(names)
    const calls: Promise<unknown>[] = []
    const sums: number[] = []
    const winners: string[] = []
    const stop = net.setInterval(() => {
      const code = `code-${calls.length}`
      for (const map of [first, last]) {
        const counted = map.increment('sold').then(({ value }) => sums.push(value))
        const redeemed = map.set(code, 1, { if: 'absent' }).then((hasWon) => hasWon && winners.push(code))
        calls.push(Promise.allSettled([counted, redeemed]))
      }
    }, 200)
    await net.advance(2000)
    net.partition(nodes.slice(0, -1), nodes.slice(-1))
    await net.advance(outageMs)
    net.heal()
    await net.advance(10_000)
    stop()
    await net.settle(Promise.all(calls))
    await net.advance(30_000)

    expect(sums.length).toBeGreaterThan(calls.length / 2)
    expect(await net.settle(last.get('sold'))).toBeGreaterThanOrEqual(sums.length)
    expect(new Set(sums).size).toBe(sums.length)
    expect(new Set(winners).size).toBe(winners.length)
  })

  // regression: slow-boot-overwrites-stored-values
  it('overwrites no stored value while two of three servers boot a minute late', async () => {
    const { net, nodes, first } = await startServers(['a', 'b', 'c'])
    const keys = Array.from({ length: 60 }, (_, i) => `customer-${i}`)
    await net.settle(Promise.all(keys.map((key) => first.set(key, 1000))))
    for (const node of nodes) net.cutPower(node)
    await net.advance(10_000)

    const maps: ShardedMap<number>[] = []
    for (const node of nodes) {
      const map = (await net.restart(node)).shardedMap<number>('shop')
      if (maps.push(map) > 1) continue
      void map.ready({ timeoutMs: Infinity }).then(() => Promise.allSettled(keys.map((key) => map.increment(key))))
      await net.advance(60_000)
    }
    await net.advance(60_000)
    for (const map of maps)
      expect(await net.settle(Promise.all(keys.map((key) => map.get(key))))).toEqual(keys.map(() => 1001))
  })
})

describe('a sharded map with requireQuorum: false', () => {
  // regression: latest-deletion-is-forgotten-in-a-partition
  it('undoes no deletion, however many follow it', async () => {
    const room = 1024
    const { net, nodes, first, last } = await startServers(['a', 'b'], { requireQuorum: false, maxBytes: room * 1024 })
    const keys = ['oldest', 'latest']
    await net.settle(Promise.all(keys.map((key) => first.set(key, 1))))
    net.partition(nodes.slice(0, 1), nodes.slice(1))
    await net.advance(40_000)
    await net.settle(Promise.all(keys.map((key) => last.set(key, 2))))
    await net.advance(5000)
    await net.settle(first.delete('oldest'))
    await net.advance(5000)
    for (let i = 0; i < 1.5 * room; i++) await net.settle(Promise.all([first.set(`k${i}`, 1), first.delete(`k${i}`)]))
    await net.advance(5000)
    expect(await net.settle(first.delete('latest'))).toBe(true)

    net.heal()
    await net.advance(120_000)
    expect(await net.settle(Promise.all(keys.map((key) => first.get(key))))).toEqual([undefined, undefined])
  })
})
