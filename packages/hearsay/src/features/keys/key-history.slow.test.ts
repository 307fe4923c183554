import { expect, it } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { fingerprint } from '../../transport/keyring.ts'

const [K1, K2] = [1, 2].map((byte) => Buffer.alloc(32, byte)) as [Buffer, Buffer]
const [k1, k2] = [K1, K2].map(fingerprint)

async function start() {
  const net = virtualNetwork()
  const a = await net.createNode({ name: 'a', key: K1, keyring: '/ring' })
  const b = await net.createNode({ name: 'b', key: K1, keyring: '/ring', join: 'a' })
  await net.advance(2000)
  const rotate = (node: HearsayNode): Promise<void> =>
    net.settle(
      (async () => {
        for await (const _ of node.keys.rotate({ key: K2 }));
      })(),
    )
  return { net, a, b, rotate }
}

it('a rotation waits for a node that is about to start its cluster', async () => {
  const net = virtualNetwork()
  const a = await net.createNode({ name: 'a', key: K1, join: 'a' })
  const steps = a.keys.rotate({ key: K2 })
  expect((await net.settle(steps.next())).value).toMatchObject({ phase: 'installed' })
})

it('a node that was down after installing a key switches to it once the old key is refused', async () => {
  const { net, a, b } = await start()
  await net.settle(a.keys.install(K2))
  net.crash(b)
  await net.until(() => a.member('b')?.status === 'failed')
  await net.settle(a.keys.use(K2))
  await net.settle(a.keys.remove(K1))
  await net.advance(60_000)
  const restarted = await net.restart(b)
  await net.until(() => a.member('b')?.status === 'alive')
  expect(restarted.keys.ring).toEqual([k2, k1])
})

it('a node does not go back to a former key for a peer that has no other', async () => {
  const { net, a, b } = await start()
  await net.settle(b.leave())
  await net.settle(a.keys.install(K2))
  await net.settle(a.keys.use(K2))
  await net.settle(a.keys.install(K1))
  const outdated = await net.createNode({ key: K1 })
  await net.settle(a.join(outdated.address))
  await net.advance(1000)
  expect(a.keys.ring).toEqual([k2, k1])
})

it('a rotation changes nothing while a member cannot save its keys, and succeeds afterwards', async () => {
  const { net, a, b, rotate } = await start()
  const undo = net.disk(b).fill()
  await expect(rotate(a)).rejects.toThrow(/old key stays in use: b .*(full|space)/)
  undo()
  const restarted = await net.restart(b)
  await net.advance(5000)
  expect([a.keys.ring, restarted.keys.ring]).toEqual([[k1], [k1]])
  await rotate(a)
  expect([a.keys.ring, restarted.keys.ring]).toEqual([[k2], [k2]])
})

it('counts the messages of the cluster under its primary key, across restarts, until a rotation', async () => {
  const { net, a, b, rotate } = await start()
  await net.advance(2_500_000)
  const sent = (a.stats().packetsSent + b.stats().packetsSent) / 2 ** 40
  expect(a.keys.usage / sent).toBeCloseTo(1, 0)
  const restarted = await net.restart(a)
  expect(restarted.keys.usage / sent).toBeCloseTo(1, 0)
  await net.advance(10_000)
  await rotate(restarted)
  expect(restarted.keys.usage / sent).toBeLessThan(0.1)
})

it('warns when half of the messages that are safe under a key have been sent', async () => {
  const { net, a, rotate } = await start()
  const usage = { key: k1, ratio: 0.5 - 1000 / 2 ** 40 }
  net.disk(a).writeFile('/ring.history', JSON.stringify({ retired: [], usage }))
  const restarted = await net.restart(a)
  const warnings: string[] = []
  restarted.on('warning', ({ code }) => warnings.push(code))
  expect(restarted.findings()).toEqual([])
  await net.advance(2_500_000)
  expect([[...new Set(warnings)], restarted.findings().map(({ code }) => code)]).toEqual([
    ['ERR_KEY_USAGE'],
    ['ERR_KEY_USAGE'],
  ])
  await rotate(restarted)
  expect(restarted.findings()).toEqual([])
})
