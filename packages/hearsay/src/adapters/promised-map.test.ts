import { expect, it } from 'vitest'
import { type ShardedMap, shardedMap } from '../plugins.ts'
import { virtualNetwork } from '../testing/index.ts'
import { RateLimitStore } from './express-rate-limit/index.ts'
import { SessionStore } from './express-session/index.ts'
import { KeyvStore } from './keyv/index.ts'
import { ThrottlerStore } from './nestjs-throttler/index.ts'

it('runs the operations that a store got before its map, in their order', async () => {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const started = net.sleep(1000).then(() => net.createNode())
  const mapOf = (name: string): Promise<ShardedMap> => started.then((node) => node.shardedMap(name))
  const [sessions, keyv] = [new SessionStore(mapOf('sessions')), new KeyvStore(mapOf('keyv'))]
  const [limits, throttler] = [new RateLimitStore(mapOf('limits')), new ThrottlerStore(mapOf('limits'))]
  const writes = [sessions.set('id', { user: 'asha' }), keyv.set('key', 'value'), limits.increment('ip')]
  const results = [limits.increment('ip'), throttler.increment('ip', 1000, 1, 0, 'default')]
  await net.settle(Promise.all(writes))
  expect(await net.settle(Promise.all([sessions.get('id'), keyv.get('key'), ...results]))).toMatchObject([
    { user: 'asha' },
    'value',
    { totalHits: 2 },
    { totalHits: 1 },
  ])
})

it('lets no operation overtake one that has waited for the map', async () => {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const map = net.createNode().then((node) => node.shardedMap('keyv'))
  const keyv = new KeyvStore(map)
  await net.settle(Promise.all([keyv.set('key', 'first'), map.then(() => keyv.set('key', 'second'))]))
  expect(await net.settle(keyv.get('key'))).toBe('second')
})

it('opens a map again with equal options, and not with others', async () => {
  const node = await virtualNetwork({ plugins: [shardedMap()] }).createNode()
  const open = (role: string): ShardedMap => node.shardedMap('m', { tags: { role } })
  expect(open('web')).toBe(open('web'))
  expect(() => open('job')).toThrow(/another option "tags"/)
})

it('keeps a logout through Fastify, if the session is on a server that is still stopped', async () => {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const open = (node: (typeof net.nodes)[number]) =>
    new SessionStore(node.shardedMap('sessions', { requireQuorum: false }))
  const away = await net.createNode({ name: 'away', join: ['away', 'running'], dataDir: '/data' })
  await net.settle(open(away).set('old id', { user: 'asha' }))
  await net.settle(away.leave())
  const store = open(await net.createNode({ name: 'running', join: ['away', 'running'], dataDir: '/data' }))
  // Fastify gives a request whose session it has not found a new id.
  await net.settle(new Promise((resolve) => store.get('old id', () => store.destroy('new id', resolve))))
  expect(await net.settle(open(await net.restart(away)).get('old id'))).toBeNull()
})

it('fails each operation with the reason why there is no map', async () => {
  const failure = new Error('the node did not start')
  await expect(new RateLimitStore(Promise.reject(failure)).increment('ip')).rejects.toBe(failure)
  await expect(new KeyvStore(Promise.resolve({} as ShardedMap)).get('key')).rejects.toThrow(/needs a sharded map/)
  const waiting = new KeyvStore(new Promise(() => {}), { timeoutMs: 1 })
  await expect(waiting.get('key')).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
})
