import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { Publisher } from './protocol/publisher.ts'
import { virtualNetwork } from '../../testing/index.ts'

const DAY_MS = 86_400_000

async function setUp() {
  const publish = vi.spyOn(Publisher.prototype, 'publish')
  onTestFinished(() => publish.mockRestore())
  const net = virtualNetwork()
  const [a, b] = (await net.createCluster(2, { broadcasts: { retentionMs: 5000 } })) as [HearsayNode, HearsayNode]
  const lines: string[] = []
  const subscribe = (name: string) =>
    b
      .topic(name)
      .on('message', ({ text }) => lines.push(text))
      .on('gap', ({ topic, reason }) => lines.push(`${reason} ${topic}`))
  const publishOnMany = async (count: number): Promise<void> => {
    await net.settle(Promise.all(Array.from({ length: count }, (_, i) => a.topic(`reply/${i}`).publish('x'))))
    await net.advance(15_000)
  }
  const retained = (): number => [...(publish.mock.contexts[0] as Publisher).topics].length
  return { net, a, b, lines, subscribe, publishOnMany, retained }
}

describe('a topic that is no longer used', () => {
  it('is forgotten by its publisher', async () => {
    const { net, publishOnMany, retained } = await setUp()
    await publishOnMany(1000)
    expect(retained()).toBe(256)
    await net.fastForward(DAY_MS)
    await net.advance(10_000)
    expect(retained()).toBe(0)
  })

  it('continues without a gap or a repeated sequence number', async () => {
    const { net, a, lines, subscribe, publishOnMany } = await setUp()
    const quiet = Array.from({ length: 30 }, (_, i) => subscribe(`quiet/${i}`).name)
    await publishOnMany(3000)
    subscribe('reply/0')
    expect((await a.topic('reply/0').publish('again')).sequence).toBe(2)
    for (const name of quiet) await a.topic(name).publish(name)
    await net.advance(2000)
    expect(lines.sort()).toEqual(['again', ...quiet].sort())
  })

  it('causes a gap only for a subscriber that has missed its messages', async () => {
    const { net, a, b, lines, subscribe, publishOnMany } = await setUp()
    for (let i = 0; i < 30; i++) subscribe(`quiet/${i}`)
    await net.settle(a.topic('other').publish('x'))
    await net.advance(1000)
    const heal = net.partition([a], [b])
    await net.until(() => a.member(b.name)?.status === 'failed')
    subscribe('reply/0')
    await publishOnMany(3000)
    heal()
    await net.advance(40_000)
    expect(lines.filter((line) => line.startsWith('lost'))).toEqual(['lost reply/0'])
  })
})
