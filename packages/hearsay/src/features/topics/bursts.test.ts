import { describe, expect, it } from 'vitest'
import type { HearsayNode, Topic } from '../../index.ts'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'

/** Returns a publisher that knows its one subscriber, and the texts that the subscriber receives. */
async function setUp(): Promise<{ net: VirtualNetwork; publisher: HearsayNode; topic: Topic; texts: string[] }> {
  const net = virtualNetwork()
  const [publisher, subscriber] = (await net.createCluster(2)) as [HearsayNode, HearsayNode]
  const texts: string[] = []
  subscriber.topic('t').on('message', ({ text }) => texts.push(text))
  const topic = publisher.topic('t')
  await net.settle(topic.ready())
  return { net, publisher, topic, texts }
}

describe('messages that are published in one callback', () => {
  it('travel in one batch', async () => {
    const { net, publisher, topic, texts } = await setUp()
    for (const text of 'abc') void topic.publish(text)
    await net.advance(1000)
    expect([texts.join(''), publisher.stats().messagesSent.connection?.['topics_data']]).toEqual(['abc', 1])
  })

  it('are written before the callback returns by flush(), and stay in order', async () => {
    const { net, publisher, topic, texts } = await setUp()
    void topic.publish('a')
    await net.advance(1000)
    for (const text of 'bc') {
      const before = publisher.stats().bytesSent
      void topic.publish(text)
      topic.flush()
      expect(publisher.stats().bytesSent).toBeGreaterThan(before)
    }
    void topic.publish('d')
    await net.advance(100)
    expect(texts.join('')).toBe('abcd')
    await net.settle(publisher.close())
    topic.flush()
  })

  it('keep their text, whatever its length and characters', async () => {
    const { net, topic, texts } = await setUp()
    const sent = [0, 1, 2730, 2731, 20_000].flatMap((length) => ['x', '€', '😀'].map((text) => text.repeat(length)))
    for (const text of sent) void topic.publish(text)
    await net.advance(1000)
    expect(texts).toEqual(sent)
  })

  it('wait for the subscriber beyond the window, in each burst, and resolve in order', async () => {
    const { net, topic, texts } = await setUp()
    for (const total of [3000, 6000]) {
      const resolved: number[] = []
      for (let i = 0; i < 3000; i++)
        void topic.publish('x'.repeat(1000)).then(({ sequence }) => resolved.push(sequence))
      await net.advance(0)
      expect(resolved.length).toBeLessThan(1000)
      await net.until(() => resolved.length === 3000 && texts.length === total, 2000)
      expect(resolved).toEqual(resolved.toSorted((a, b) => a - b))
    }
  })
})
