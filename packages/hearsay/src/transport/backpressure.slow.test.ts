import { describe, expect, it } from 'vitest'
import { rawMessages } from '../../../../test/support/raw-messages.ts'
import type { HearsayNode } from '../assembly/plan-node.ts'
import { virtualNetwork } from '../testing/index.ts'

const KEY = new Uint8Array(32).fill(1)

describe('one slow peer does not hurt the others', () => {
  it('delivers every awaited message of a burst that starts before the connection is open', async () => {
    const net = virtualNetwork({ latency: 20 })
    const a = await net.createNode({ name: 'a' })
    const b = await net.createNode({ name: 'b', join: 'a' })
    let received = 0
    a.topic('t').on('message', () => received++)
    const topic = b.topic('t')
    await net.settle(topic.ready())
    await net.until(() => b.stats().connections === 0, 3_600_000, 100)
    const publish = async (): Promise<void> => {
      for (let i = 0; i < 500; i++) await topic.publish(new Uint8Array(60_000))
    }
    await net.settle(publish())
    await net.advance(500)
    expect([received, b.stats().dropped]).toEqual([500, {}])
  })

  it('lets a publisher continue a second after a member has frozen', async () => {
    const net = virtualNetwork()
    const [a, b] = (await net.createCluster(2, { key: KEY })) as [HearsayNode, HearsayNode]
    const topic = a.topic('orders')
    b.topic('orders').on('message', () => {})
    await net.settle(topic.ready())
    await net.advance(1000)
    net.pause(b)
    let published = 0
    const publish = async (): Promise<void> => {
      for (; published < 300; published++) await Promise.all([topic.publish(new Uint8Array(20_000)), net.sleep(2)])
    }
    const publishing = publish()
    await net.advance(900)
    expect(published).toBeLessThan(100)
    await net.settle(publishing, 1100)
    await net.until(() => a.member(b.name)?.status === 'failed')
    expect(a.stats().connections).toBe(0)
  })

  it.each([true, false])('waits only once for a black-holed member (connected: %s)', async (isConnected) => {
    const net = virtualNetwork()
    const options = { broadcasts: false, plugins: [rawMessages()] } as const
    const a = await net.createNode({ ...options, name: 'a' })
    const b = await net.createNode({ ...options, name: 'b', join: 'a' })
    await net.until(() => a.members().length === 2)
    if (isConnected) a.raw.send('b', {})
    await net.advance(100)
    const body = new Uint8Array(60_000)
    /** Sends for a while, and returns how long `drained` has waited in total. */
    const waitedMs = async (count: number): Promise<number> => {
      let total = 0
      for (let i = 0; i < count; i++) {
        a.raw.send('b', { body })
        const startedAt = net.now
        await a.raw.drained()
        total += net.now - startedAt
        await net.sleep(100)
      }
      return total
    }
    net.drop('tcp')
    expect(await net.settle(waitedMs(400), 50_000)).toBeCloseTo(1250, -1)
    net.heal()
    await net.settle(waitedMs(200), 50_000)
    net.pause(b)
    expect(await net.settle(waitedMs(20))).toBeGreaterThanOrEqual(1000)
  })

  it('keeps waiting for a member on a slow link', async () => {
    const net = virtualNetwork({ bandwidth: { bytesPerSecond: 100_000 } })
    const a = await net.createNode({ name: 'a', plugins: [rawMessages(100_000)] })
    const b = await net.createNode({ name: 'b', plugins: [rawMessages(100_000)], join: 'a' })
    await net.until(() => a.members().length === 2)
    const send = async (): Promise<void> => {
      for (let id = 0; id < 120; id++) {
        a.raw.send('b', { id, body: new Uint8Array(60_000) })
        await a.raw.drained()
      }
    }
    await net.settle(send(), 200_000)
    await net.until(() => b.raw.received.length === 120, 200_000, 100)
    expect(a.stats().dropped).toEqual({})
  })

  it.each([2, 3])('holds a publisher to the pace of a slow subscriber (seed %i)', async (seed) => {
    const net = virtualNetwork({ seed })
    const [a, , slow] = (await net.createCluster(3)) as [HearsayNode, HearsayNode, HearsayNode]
    let published = 0
    let received = 0
    let lead = 0
    slow.topic('t').on('message', () => {
      net.block(slow, 5)
      lead = Math.max(lead, published - ++received)
    })
    const topic = a.topic('t')
    await net.settle(topic.ready({ minPeers: 2 }))
    const publish = async (): Promise<void> => {
      for (; published < 4000; published++) await Promise.all([topic.publish(new Uint8Array(100)), net.sleep(0.1)])
    }
    await net.settle(publish(), 30_000)
    await net.until(() => received === 4000, 30_000, 100)
    expect(lead).toBeLessThan(3000) // the window
    expect([a.stats().dropped, slow.stats().broadcasts?.lost]).toEqual([{}, 0])
  })

  it('keeps a slow subscriber alive and its quiet topic prompt during a storm', async () => {
    const net = virtualNetwork()
    const nodes = await net.createCluster(3, { key: KEY })
    const [a, , slow] = nodes as [HearsayNode, HearsayNode, HearsayNode]
    const suspected: string[] = []
    for (const node of nodes) node.on('suspect', ({ name }) => suspected.push(name))
    const sentAt: number[] = []
    const delays: number[] = []
    slow.topic('loud').on('message', () => net.block(slow, 5))
    slow.topic('quiet').on('message', () => delays.push(net.now - (sentAt[delays.length] as number)))
    const loud = a.topic('loud')
    const quiet = a.topic('quiet')
    await net.settle(loud.ready({ minPeers: 2 }))
    const endsAt = net.now + 15_000
    const storm = async (): Promise<void> => {
      for (let i = 1; net.now < endsAt; i++) {
        await loud.publish(new Uint8Array(100))
        if (i % 10 === 0) await net.sleep(1) // publishing takes no virtual time
      }
    }
    void storm()
    while (net.now < endsAt) {
      sentAt.push(net.now)
      await net.settle(quiet.publish('q'), 10)
      await net.advance(200)
    }
    expect(suspected).toEqual([])
    expect(delays).toHaveLength(sentAt.length)
    expect(Math.max(...delays)).toBeLessThan(100)
  })

  it('keeps the connection to a member whose handler is very slow', async () => {
    const net = virtualNetwork()
    const a = await net.createNode({ name: 'a', plugins: [rawMessages()] })
    const b = await net.createNode({ name: 'b', plugins: [rawMessages()], join: 'a' })
    await net.until(() => a.members().length === 2)
    b.raw.onMessage = () => net.block(b, 40)
    const send = async (): Promise<void> => {
      for (let id = 0; id < 4000; id++) {
        a.raw.send('b', { id })
        await a.raw.drained()
      }
    }
    await net.settle(send(), 200_000)
    await net.until(() => b.raw.received.length === 4000, 200_000, 100)
    expect([a.raw.events, a.stats().dropped, a.stats().suspicions]).toEqual([[], {}, 0])
  })
})
