import { describe, expect, it } from 'vitest'
import { createJoinedCluster } from '../../../../../test/support/virtual-cluster.ts'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'
import type { HearsayNode } from '../../index.ts'
import type { Topic } from './topic.ts'
import type { TopicGap, TopicMessage } from './topic-api.ts'

type NodeTriple = [HearsayNode, HearsayNode, HearsayNode]

/** Publishes 1, 2, 3, … at 5 ms intervals. Returns a function that reports how many have been sent. */
async function publish(net: VirtualNetwork, topic: Topic, count: number): Promise<() => number> {
  let sent = 0
  for (let i = 1; i <= count; i++) {
    void topic.publish(`${i}`).then(() => sent++)
    await net.advance(5)
  }
  return () => sent
}

async function read(net: VirtualNetwork, subscriber: AsyncIterator<TopicMessage>, count: number): Promise<number[]> {
  const numbers: number[] = []
  while (numbers.length < count) numbers.push(numberOf((await net.settle(subscriber.next())).value as TopicMessage))
  return numbers
}

function numberOf({ payload }: TopicMessage): number {
  return Number(Buffer.from(payload).toString())
}

function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i)
}

function gapsOf(topic: Topic): TopicGap[] {
  const gaps: TopicGap[] = []
  topic.on('gap', (gap) => gaps.push(gap))
  return gaps
}

describe('a slow subscriber with overflow: block', () => {
  it('loses no messages and blocks only the publishers of its topic', async () => {
    const net = virtualNetwork({ seed: 3, latency: { kind: 'uniform', minMs: 1, maxMs: 20 } })
    const [a, b, c] = (await createJoinedCluster(net, 3)) as NodeTriple
    const topic = b.topic('orders', { overflow: 'block', limit: 20 })
    const gaps = gapsOf(topic)
    const subscriber = topic.messages()
    const others: number[] = []
    c.topic('orders').on('message', (message) => others.push(numberOf(message)))
    const sent = await publish(net, a.topic('orders'), 200)
    await net.advance(10_000)
    expect(sent()).toBeLessThan(50) // the 20 buffered messages, plus those sent before the pause arrives
    expect(others).toEqual(range(1, sent()))
    expect(b.stats().broadcasts).toMatchObject({
      blockingSubscribers: 1,
      buffered: sent(),
      missed: 0,
      blockedPublishes: 0,
    })
    expect(a.stats().broadcasts).toMatchObject({ blockingSubscribers: 0, buffered: 0, blockedPublishes: 200 - sent() })
    expect((await publish(net, a.topic('prices'), 100))()).toBe(100)
    expect(await read(net, subscriber, 200)).toEqual(range(1, 200))
    expect([sent(), gaps, b.stats().broadcasts?.blockingSubscribers]).toEqual([200, [], 0])
  })

  it('also blocks publishers on its own node', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ name: 'x' })
    const subscriber = node.topic('t', { overflow: 'block', limit: 4 }).messages()
    const sent = await publish(net, node.topic('t'), 10)
    expect(sent()).toBe(4)
    expect(await read(net, subscriber, 10)).toEqual(range(1, 10))
  })

  it('drops messages after the block timeout until it has caught up', async () => {
    const net = virtualNetwork()
    const [a, b] = (await createJoinedCluster(net, 3)) as NodeTriple
    const topic = b.topic('t', { overflow: 'block', limit: 10, blockTimeoutMs: 5000 })
    const gaps = gapsOf(topic)
    const subscriber = topic.messages()
    const sent = await publish(net, a.topic('t'), 100)
    await net.advance(4000)
    expect([sent() < 20, gaps]).toEqual([true, []])
    expect(await read(net, subscriber, 1)).toEqual([1])
    await net.advance(4900)
    expect(sent()).toBeLessThan(20)
    await net.advance(3000)
    expect(sent()).toBe(100)
    expect(gaps).toEqual(
      range(2, 90).map((sequence) => ({ topic: 't', from: 'n0', sequence, missed: 1, reason: 'slow' })),
    )
    expect(b.stats().broadcasts).toMatchObject({ blockingSubscribers: 0, missed: 89 })
    expect(await read(net, subscriber, 10)).toEqual(range(91, 100))
    const again = await publish(net, a.topic('t'), 50)
    expect(again()).toBeLessThan(20)
    expect(await read(net, subscriber, 50)).toEqual(range(1, 50))
  })

  it('releases publishers when it ends or its node fails', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await createJoinedCluster(net, 3)) as NodeTriple
    const subscriber = b.topic('t', { overflow: 'block', limit: 1 }).messages()
    c.topic('t', { overflow: 'block', limit: 1 }).messages()
    const sent = await publish(net, a.topic('t'), 50)
    await subscriber.return?.()
    await net.advance(1000)
    expect(sent()).toBeLessThan(50)
    await c.close()
    await net.advance(6000)
    expect(sent()).toBe(50)
  })

  it('blocks a publish until its signal is aborted or the node closes', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ name: 'x' })
    const subscriber = node.topic('t', { overflow: 'block', limit: 1 }).messages()
    const topic = node.topic('t')
    await topic.publish('1')
    const abort = new AbortController()
    const aborted = expect(topic.publish('2', { signal: abort.signal })).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    void topic.publish('3')
    abort.abort()
    await aborted
    await expect(topic.publish('2', { signal: abort.signal })).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    expect(await read(net, subscriber, 2)).toEqual([1, 3])
    await topic.publish('4')
    const closed = expect(topic.publish('5')).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    await net.settle(node.close())
    await closed
  })

  it('validates its options', async () => {
    const node = await virtualNetwork().createNode({ name: 'x' })
    expect(() => node.topic('t', { overflow: 'wait' as 'block' })).toThrow(
      'overflow is "wait", but must be one of drop, block',
    )
    expect(() => node.topic('t', { blockTimeoutMs: -1 })).toThrow('blockTimeoutMs is -1')
    expect(() => node.topic('t', { limit: Number.NaN })).toThrow('limit is NaN')
  })
})

describe('a slow subscriber with default options', () => {
  async function burst(net: VirtualNetwork, topic: Topic, count: number, bytes: number): Promise<void> {
    await net.settle(Promise.all(range(1, count).map((i) => topic.publish(`${i}`.padEnd(bytes)))))
    await net.advance(2000)
  }

  it('gets all of a burst, without slowing the publisher down', async () => {
    const net = virtualNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as NodeTriple
    const topic = b.topic('t')
    const gaps = gapsOf(topic)
    const subscriber = topic.messages()
    await burst(net, a.topic('t'), 3000, 1)
    expect([topic.waiting, gaps.length]).toEqual([3000, 0])
    expect(await read(net, subscriber, 3000)).toEqual(range(1, 3000))
  })

  it('shares a bounded buffer with the other iterators of its node, and frees its part', async () => {
    const net = virtualNetwork()
    const node = await net.createNode()
    const topic = node.topic('t')
    const waitingAfterBurst = async (iterators: number): Promise<number> => {
      const subscribers = range(1, iterators).map(() => topic.messages())
      await burst(net, topic, 1024 + 300, 2 ** 17 - 256)
      const { waiting } = topic
      for (const subscriber of subscribers) await subscriber.return?.()
      return waiting - 1024 * iterators
    }
    expect([await waitingAfterBurst(4), await waitingAfterBurst(1)]).toEqual([512, 256])
  })
})

describe('a gap', () => {
  it.each([
    [false, ['ERR_MISSED_MESSAGES']],
    [true, []],
  ])('is a warning unless the topic has a gap listener (%s)', async (hasListener, expected) => {
    const net = virtualNetwork()
    const node = await net.createNode()
    const codes: string[] = []
    node.on('warning', ({ code }) => codes.push(code))
    const topic = node.topic('t', { codec: 'json' }).on('message', () => {})
    if (hasListener) topic.on('gap', () => {})
    await net.settle(node.topic('t').publish('{'))
    await net.advance(100)
    expect(codes).toEqual(expected)
  })
})
