import { expect, it } from 'vitest'
import { KEYS, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { shardedMap, witness } from '../../plugins.ts'

it("keeps the survivor's keys, although a witness knows that the dead machine has served without it", async () => {
  const { net, members, add, all } = await start(0)
  for (let i = 0; i < 2; i++) await net.settle((await add({}, { dataDir: '/data' })).map.ready())
  const [a, b] = members
  await net.createNode({ name: 'witness', join: a.node.address, dataDir: '/data', plugins: [witness()] })
  await net.advance(10_000)
  await all((key) => a.map.set(key, 1))
  net.cutPower(a.node)
  await net.advance(12_000)
  await net.settle(b.map.set('later', 1))
  net.cutPower(b.node)

  const node = await net.restart(a.node, { join: 'witness', plugins: [shardedMap()] })
  const losses: unknown[] = []
  const map = node.shardedMap('m').on('loss', (loss) => losses.push(loss))
  await net.advance(15_000)
  expect((await net.settle(node.quorum.takeOver())).missing).toMatchObject([{ name: b.node.name }])
  expect(await all((key) => map.get(key))).toEqual(KEYS.map(() => 1))
  expect(losses).toEqual([{ members: [b.node.name] }])
})

it('lets one side prevail after takeovers on two, and names the voters that each gave up', async () => {
  const { net, members } = await start(3)
  const [a, b, c] = members
  net.partition([a.node], [b.node, c.node])
  net.partition([b.node], [c.node])
  await net.advance(12_000)
  for (const { node, map } of [b, c]) {
    expect((await net.settle(node.quorum.takeOver())).missing).toHaveLength(2)
    await net.settle(map.set('key', node.name))
  }
  net.heal()
  await net.advance(30_000)
  expect(members.flatMap(({ node }) => node.findings())).toEqual([])
  const value = await net.settle(a.map.get('key'))
  const winner = value === b.node.name ? b : c
  net.crash(winner.node)
  expect([value, await net.settle(a.map.get('key'))]).toEqual([winner.node.name, winner.node.name])
})

it('leaves the voters of a healthy cluster as they are', async () => {
  const { net, members } = await start(2)
  const [a, b] = members
  const { voters } = a.node.quorum.status()
  expect(await net.settle(b.node.quorum.takeOver())).toEqual({ missing: [] })
  expect(b.node.quorum.status().voters).toEqual(voters)
})

it('founds a cluster, although a seed stays silent', async () => {
  const { net, add } = await start(0)
  const silent = await net.createNode({ name: 'silent' })
  net.cutPower(silent)
  const { node, map } = await add({}, { join: silent.address })
  await net.advance(60_000)
  expect(node.quorum.status()).toEqual({ hasQuorum: false, voters: [] })
  await net.settle(node.quorum.takeOver())
  expect(await net.settle(map.set('key', 1))).toBe(true)
})
