import { expect, it, onTestFinished, vi } from 'vitest'
import { dataNetwork } from '../../../../../test/support/data-node.ts'
import { shardedMap } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { VirtualHost } from '../../testing/virtual-host.ts'

// regression: last-of-two-servers-cannot-restart
it('starts the last of two servers after 30 seconds, and reports that until the other returns', async () => {
  const net = dataNetwork()
  const join = ['a', 'b']
  const [a, b] = [await net.createNode({ name: 'a', join }), await net.createNode({ name: 'b', join })]
  await net.settle(a.ready())
  net.cutPower(b)
  const restarted = await net.restart(a)
  await net.advance(30_000)
  expect(restarted.findings()).toMatchObject([{ advice: expect.stringContaining('starts the cluster in 2 s') }])
  await net.settle(restarted.ready(), 2100)
  await net.advance(600_000)
  expect(restarted.findings()).toMatchObject([{ code: 'ERR_NO_SEED', message: expect.stringContaining(b.address) }])
  await net.settle((await net.restart(b)).ready())
  expect(restarted.findings()).toEqual([])
})

// regression: seeds-that-restart-together-freeze-the-map
it.for([1, 2, 3, 4, 5, 6])('serves a map at once when both of its seeds restart together (%i)', async (seed) => {
  const net = virtualNetwork({ seed, latency: 0.3, plugins: [shardedMap()] })
  for (const name of 'abc') await net.createNode({ name, join: ['a', 'b'] })
  const seeds = net.nodes.slice(0, 2)
  const maps = net.nodes.map((node) => node.shardedMap('m', { backups: 2 }))
  await net.settle(Promise.all(maps.map((map) => map.ready())))
  await net.advance(4000 + 1371 * seed)
  for (const node of seeds) net.crash(node)
  await net.advance(500)
  for (const node of seeds) (await net.restart(node)).shardedMap('m', { backups: 2 })
  expect(await net.settle(Promise.resolve(maps[2]?.set('k', 1)), 3000)).toBe(true)
})

// regression: first-server-returns-ready-and-empty
it.for([361_700, 370_000])('finds a first server without seeds that returns after %i ms', async (awayMs) => {
  const net = dataNetwork()
  const first = await net.createNode({ name: 'a' })
  for (const name of 'bc') await net.createNode({ name, join: ['a', 'b', 'c'] })
  await net.advance(10_000)
  await net.settle(first.leave())
  await net.advance(awayMs)
  const returned = await net.restart(first)
  await net.settle(returned.ready())
  expect(returned.members()).toHaveLength(3)
})

it('finds a seed that restarts while the name servers fail', async () => {
  const net = dataNetwork()
  const join = ['a', 'b']
  const [a] = [await net.createNode({ name: 'a', join }), await net.createNode({ name: 'b', join })]
  await net.settle(a.ready())
  const failing = vi.spyOn(VirtualHost.prototype, 'resolve').mockRejectedValue(new Error('EAI_AGAIN'))
  onTestFinished(() => failing.mockRestore())
  await net.settle(a.leave().then(() => net.sleep(5000)))
  const restarted = await net.restart(a)
  await net.settle(restarted.ready(), 3000)
  expect(restarted.members()).toHaveLength(2)
})
