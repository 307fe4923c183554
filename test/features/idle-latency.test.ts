import { shardedMap, store } from 'hearsay/plugins'
import { virtualNetwork } from 'hearsay/testing'
import { expect, it } from 'vitest'

const HOP_MS = 10

it('delays no single operation on an idle node for the sake of batching', async () => {
  const net = virtualNetwork({ latency: HOP_MS, plugins: [shardedMap(), store()] })
  const a = await net.createNode()
  const b = await net.createNode({ join: a.address })
  const c = await net.createNode({ join: a.address })
  const map = a.shardedMap('m')
  const stock = await a.store('s')
  await net.settle(Promise.all([a, b, c].map((node) => node.shardedMap('m').ready())))
  await net.settle(Promise.all([a, b, c].map(async (node) => (await node.store('s')).ready())))
  b.handle('echo', (payload) => payload)
  let received = Promise.withResolvers()
  b.topic('t').on('message', () => received.resolve(undefined))
  const topic = a.topic('t')
  const publish = () => topic.publish('hello').then(() => (received = Promise.withResolvers()).promise)
  /** Each operation, with the most messages that must follow one another. */
  const operations = {
    set: [4, (key) => map.set(key, 1)],
    increment: [4, (key) => map.increment(`count of ${key}`)],
    get: [2, (key) => map.get(key)],
    request: [2, () => a.request(b.name, 'echo', 'hello')],
    publish: [1, publish],
    'store write': [2, (key) => stock.set(key, '1', { replicas: 2 })],
  } satisfies Record<string, [number, (key: string) => Promise<unknown>]>

  /** A periodic exchange makes a connection busy for a moment, and a busy connection does batch. */
  async function untilIdle(): Promise<void> {
    const { streamBytes } = net.counters
    await net.advance(2 * HOP_MS)
    if (net.counters.streamBytes > streamBytes) await untilIdle()
  }

  await net.advance(5000)
  for (const [name, [hops, run]] of Object.entries(operations)) {
    const times: number[] = []
    for (let i = 0; i < 20; i++) {
      await untilIdle()
      const startedAt = net.now
      await net.settle(run(`key ${i}`).then(() => times.push(net.now - startedAt)))
      await net.advance(300)
    }
    expect([name, Math.round(Math.max(...times.slice(1)))]).toEqual([name, hops * HOP_MS])
  }
})
