import { VISITOR_PREFIX } from 'hearsay-common'
import { expect, it } from 'vitest'
import { PARTITION_PROTOCOL } from '../features/partition/protocol/protocol.ts'
import { QUORUM_PROTOCOL } from '../features/quorum/protocol/messages.ts'
import { RING_PROTOCOL } from '../features/ring/protocol/protocol.ts'
import { REPLICATION_PROTOCOL } from '../features/sharded-map/protocol/protocol.ts'
import { MAP_PROTOCOL } from '../features/sharded-map/protocol/requests.ts'
import { cache, crdt, crossValidation, ring, shardedMap, store } from '../plugins.ts'
import { virtualNetwork } from '../testing/index.ts'

async function start(size: number) {
  const net = virtualNetwork({ seed: 1, plugins: [store()] })
  const seen: string[] = []
  const logger = { debug() {}, info() {}, warn: (_: object, text: string) => seen.push(text), error() {} }
  const app = await net.createNode({ name: 'app', logger })
  for (let i = 1; i < size; i++) await net.createNode({ join: 'app', logger })
  const flags = await app.store('flags')
  await net.advance(10_000)
  for (const type of ['join', 'suspect', 'fail', 'leave', 'reap'] as const) app.on(type, () => seen.push(type))
  const visitor = await net.createNode({ name: `${VISITOR_PREFIX}1`, join: 'app' })
  const copy = await visitor.store('flags', { maxKeys: 10 })
  visitor.topic('news').messages()
  await net.advance(3000)
  return { net, app, flags, visitor, copy, seen }
}

it.each(['crash', 'cutPower', 'pause'] as const)('hides a visitor and its %s from the application', async (fault) => {
  const { net, app, flags, visitor, seen } = await start(3)
  const summary = await net.settle(app.query('ping', '', { timeoutMs: 500 }).summary)
  expect(JSON.stringify([app.members(), app.stores(), summary])).not.toContain(VISITOR_PREFIX)
  net.setInterval(() => void Promise.all([flags.set('k', 'v'), app.topic('news').publish('x')]), 200)
  net[fault](visitor)
  await net.advance(60_000)
  expect([seen, app.findings(), app.member(visitor.name)]).toEqual([[], [], undefined])
})

it("sends a visitor a store's writes, but does not count it as a replica", async () => {
  const { net, app, flags, copy } = await start(1)
  const writing = flags.set('k', 'v', { replicas: 2, timeoutMs: 5000 }).catch(({ code }: { code: string }) => code)
  await net.advance(50)
  expect(copy.get('k')?.text).toBe('v')
  expect(await net.settle(writing)).toMatch(/^ERR_/)
  expect((await net.settle(app.leave())).unconfirmed).toMatchObject([{ name: 'flags', reason: 'no-peer' }])
})

it('lets no topic wait for a frozen visitor', async () => {
  const { net, app, visitor } = await start(3)
  const topic = app.topic('news')
  net.pause(visitor)
  topic.messages()
  await net.settle(topic.ready({ timeoutMs: 1000 }))
  await net.settle(topic.publish('x'))
  const { unconfirmed } = await net.settle(app.leave({ timeoutMs: 3000 }))
  expect(unconfirmed.filter(({ kind }) => kind === 'topic')).toEqual([])
})

it("keeps a lone member's health score when a visitor freezes", async () => {
  const { net, app, visitor } = await start(1)
  net.pause(visitor)
  await net.advance(30_000)
  expect(app.health).toBe(0)
})

it.each([false, true])('gives a visitor the new key of a rotation (strict: %s)', async (strict) => {
  const net = virtualNetwork({ seed: 1, strict })
  const key = new Uint8Array(32).fill(1)
  const app = await net.createNode({ name: 'app', key })
  const visitor = await net.createNode({ name: `${VISITOR_PREFIX}1`, join: 'app', key })
  await net.advance(6000)
  const rotate = async (): Promise<void> => {
    for await (const step of app.keys.rotate(strict ? { operatorKey: net.operator.privateKey } : {}))
      expect(JSON.stringify(step)).not.toContain(VISITOR_PREFIX)
  }
  await net.settle(rotate())
  expect(visitor.keys.ring).toEqual(app.keys.ring)
  if (strict) expect(Object.keys(app.publicKeys())).toContain(visitor.name) // so that it can be revoked
})

// regression: visitor-owns-keys-and-escapes-revocation
it('gives a visitor no keys and no vote, whatever it runs, and revokes it by name after it has gone', async () => {
  const net = virtualNetwork({ seed: 1, strict: true, plugins: [shardedMap()] })
  const open = (name: string) => net.createNode({ name, join: ['a', 'b'], partition: { expected: 2 } })
  const [a, b] = [await open('a'), await open('b')]
  const maps = [a, b].map((node) => node.shardedMap('sessions'))
  await net.settle(Promise.all(Array.from({ length: 40 }, async (_, i) => maps[0]?.set(`session-${i}`, i))))
  const skipOwnCheck = (isSkipped: boolean): void => {
    for (const one of [PARTITION_PROTOCOL, QUORUM_PROTOCOL, RING_PROTOCOL, MAP_PROTOCOL, REPLICATION_PROTOCOL])
      Object.assign(one, { excludesVisitors: !isSkipped })
  }
  skipOwnCheck(true)
  const visitor = await open(`${VISITOR_PREFIX}ops`).finally(() => skipOwnCheck(false))
  visitor.shardedMap('sessions', { weight: 1000 })
  await net.advance(30_000)
  const owned = [a, b].reduce(
    (sum, node) => sum + ((node.stats() as { rings?: { keys: number }[] }).rings?.[0]?.keys ?? 0),
    0,
  )
  expect([owned, a.partition?.view.members]).toEqual([40, 2])
  await net.settle(visitor.leave())
  await net.advance(30_000)
  await net.settle(a.revoke(visitor.name, { operatorKey: net.operator.privateKey }))
  expect(a.revocations()).toHaveLength(1)
})

it.each([ring, cache, crdt, crossValidation])(
  'refuses a visitor that runs %o, which members would ignore',
  async (plugin) => {
    const visitor = virtualNetwork().createNode({ name: `${VISITOR_PREFIX}ops`, plugins: [plugin()] })
    await expect(visitor).rejects.toThrow(/a visitor cannot use/)
  },
)
