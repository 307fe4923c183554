import { describe, expect, it } from 'vitest'
import { clusterOf } from '../../../../test/support/virtual-cluster.ts'
import { type VirtualNetwork, virtualNetwork } from '../testing/index.ts'
import type { HearsayNode } from './hearsay-node.ts'
import type { Topic } from './topic.ts'
import type { TopicGap, TopicMessage } from './topic-api.ts'

type Three = [HearsayNode, HearsayNode, HearsayNode]

/** Publishes 1, 2, 3…, one every 5 ms. @returns how many have left, whenever it is asked */
async function publish(net: VirtualNetwork, topic: Topic, count: number): Promise<() => number> {
  let sent = 0
  for (let i = 1; i <= count; i++) {
    void topic.publish(`${i}`).then(() => sent++)
    await net.advance(5)
  }
  return () => sent
}

async function read(net: VirtualNetwork, reader: AsyncIterator<TopicMessage>, count: number): Promise<number[]> {
  const numbers: number[] = []
  while (numbers.length < count) numbers.push(numberOf((await net.settle(reader.next())).value as TopicMessage))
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

describe('a slow reader that blocks', () => {
  it('loses nothing: who publishes on its topic waits for it, and nobody else does', async () => {
    const net = virtualNetwork({ seed: 3, latency: { kind: 'uniform', minMs: 1, maxMs: 20 } })
    const [a, b, c] = (await clusterOf(net, 3)) as Three
    const topic = b.topic('orders', { slow: 'block', limit: 20 })
    const gaps = gapsOf(topic)
    const reader = topic.messages()
    const others: number[] = []
    c.topic('orders').on('message', (message) => others.push(numberOf(message)))
    const sent = await publish(net, a.topic('orders'), 200)
    await net.advance(10_000)
    expect(sent()).toBeLessThan(50) // the 20 that may wait, and what leaves until the author hears of it
    expect(others).toEqual(range(1, sent()))
    expect(b.stats().broadcasts).toMatchObject({ blocking: 1, waiting: sent(), missed: 0, blocked: 0 })
    expect(a.stats().broadcasts).toMatchObject({ blocking: 0, waiting: 0, blocked: 200 - sent() })
    expect((await publish(net, a.topic('prices'), 100))()).toBe(100)
    expect(await read(net, reader, 200)).toEqual(range(1, 200))
    expect([sent(), gaps, b.stats().broadcasts?.blocking]).toEqual([200, [], 0])
  })

  it('blocks its own node too', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ name: 'x' })
    const reader = node.topic('t', { slow: 'block', limit: 4 }).messages()
    const sent = await publish(net, node.topic('t'), 10)
    expect(sent()).toBe(4)
    expect(await read(net, reader, 10)).toEqual(range(1, 10))
  })

  it('that takes nothing for too long is waited for no more: it loses, until it has caught up', async () => {
    const net = virtualNetwork()
    const [a, b] = (await clusterOf(net, 3)) as Three
    const topic = b.topic('t', { slow: 'block', limit: 10, patienceMs: 5000 })
    const gaps = gapsOf(topic)
    const reader = topic.messages()
    const sent = await publish(net, a.topic('t'), 100)
    await net.advance(4000)
    expect([sent() < 20, gaps]).toEqual([true, []])
    expect(await read(net, reader, 1)).toEqual([1])
    await net.advance(4900)
    expect(sent()).toBeLessThan(20)
    await net.advance(3000)
    expect(sent()).toBe(100)
    expect(gaps).toEqual(range(2, 90).map(() => ({ topic: 't', from: undefined, missed: 1, reason: 'slow' })))
    expect(b.stats().broadcasts).toMatchObject({ blocking: 0, missed: 89 })
    expect(await read(net, reader, 10)).toEqual(range(91, 100))
    const again = await publish(net, a.topic('t'), 50)
    expect(again()).toBeLessThan(20)
    expect(await read(net, reader, 50)).toEqual(range(1, 50))
  })

  it('holds nobody once it has ended, or died', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await clusterOf(net, 3)) as Three
    const reader = b.topic('t', { slow: 'block', limit: 1 }).messages()
    c.topic('t', { slow: 'block', limit: 1 }).messages()
    const sent = await publish(net, a.topic('t'), 50)
    await reader.return?.()
    await net.advance(1000)
    expect(sent()).toBeLessThan(50)
    await c.close()
    await net.advance(6000)
    expect(sent()).toBe(50)
  })

  it('is waited for until the publisher’s signal or its node’s end', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ name: 'x' })
    const reader = node.topic('t', { slow: 'block', limit: 1 }).messages()
    const topic = node.topic('t')
    await topic.publish('1')
    const abort = new AbortController()
    const aborted = expect(topic.publish('2', { signal: abort.signal })).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    void topic.publish('3')
    abort.abort()
    await aborted
    await expect(topic.publish('2', { signal: abort.signal })).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    expect(await read(net, reader, 2)).toEqual([1, 3])
    await topic.publish('4')
    const closed = expect(topic.publish('5')).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    await net.settle(node.close())
    await closed
  })

  it('has options that are checked', async () => {
    const node = await virtualNetwork().createNode({ name: 'x' })
    expect(() => node.topic('t', { slow: 'wait' as 'block' })).toThrow('slow is "wait", but must be one of lose, block')
    expect(() => node.topic('t', { patienceMs: -1 })).toThrow('patienceMs is -1')
    expect(() => node.topic('t', { limit: Number.NaN })).toThrow('limit is NaN')
  })
})
