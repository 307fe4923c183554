import { describe, expect, it } from 'vitest'
import { clusterOf } from '../../../../test/support/virtual-cluster.ts'
import type { Aggregate } from '../protocols/state/index.ts'
import { virtualNetwork } from '../testing/index.ts'
import type { HearsayNode } from './hearsay-node.ts'

/** Longer than an epoch takes, and the next one to begin. */
const EPOCH_MS = 33_000

function received(nodes: readonly HearsayNode[]): number {
  return nodes.reduce((sum, node) => sum + node.stats().packetsReceived, 0)
}

describe('a gauge', () => {
  it('tells every node what all have together, and how many there are, whether they have a value or not', async () => {
    const net = virtualNetwork({ seed: 3, loss: 0.1 })
    const nodes = await clusterOf(net, 8)
    for (const [i, node] of nodes.slice(0, 6).entries()) node.aggregate('load').set(i)
    await net.advance(EPOCH_MS)
    for (const node of nodes) {
      const { latest } = node.aggregate('load')
      expect(node.aggregates().get('load')).toBe(latest)
      expect(latest?.nodes.value).toBeCloseTo(8, 3)
      expect(latest?.contributors.value).toBeCloseTo(6, 3)
      expect(latest?.mean.value).toBeCloseTo(2.5, 3)
      expect([latest?.least, latest?.greatest]).toEqual([0, 5])
    }
  })

  it('asks for its value every epoch, and is read by iteration, which ends with it', async () => {
    const net = virtualNetwork()
    const [a, b] = (await clusterOf(net, 2)) as [HearsayNode, HearsayNode]
    const abort = new AbortController()
    const load = a.aggregate('load', { signal: abort.signal })
    let value = 0
    load.set(() => ++value)
    const results: Aggregate[] = []
    const reading = (async () => {
      for await (const result of b.aggregate('load')) {
        results.push(result)
        if (results.length === 3) break
      }
    })()
    await net.settle(reading, 4 * EPOCH_MS)
    expect(results.map(({ mean }) => mean.value)).toEqual([1, 2, 3])
    const next = load[Symbol.asyncIterator]().next()
    abort.abort()
    expect([await net.settle(next), load.isClosed]).toEqual([{ done: true, value: undefined }, true])
    expect(() => load.set(1)).toThrow('closed')
  })

  it('costs nothing while there is none, and nothing soon after the last was closed', async () => {
    const net = virtualNetwork()
    const nodes = await clusterOf(net, 3)
    await net.advance(100_000)
    const perMinute = async (): Promise<number> => {
      const before = received(nodes)
      await net.advance(60_000)
      return received(nodes) - before
    }
    const atRest = await perMinute()
    const first = nodes[0]?.aggregate('load')
    const second = nodes[0]?.aggregate('load')
    second?.set(1)
    second?.close()
    await net.advance(EPOCH_MS)
    expect(first?.latest?.mean.value).toBe(1)
    expect((await perMinute()) / atRest).toBeGreaterThan(1.8)
    first?.close()
    await net.advance(2 * EPOCH_MS)
    expect((await perMinute()) / atRest).toBeLessThan(1.1)
  })

  it('asks nobody who takes no part', async () => {
    const net = virtualNetwork()
    const a = await net.createNode({ name: 'a' })
    const b = await net.createNode({ name: 'b', join: 'a', broadcasts: false })
    await net.advance(10_000)
    const before = b.stats().packetsReceived
    const load = a.aggregate('load')
    load.set(1)
    await net.advance(EPOCH_MS)
    expect(b.stats().packetsReceived - before).toBeLessThan(100)
    expect(load.latest?.nodes.value).toBe(1)
    expect(() => b.aggregate('load')).toThrow('takes no part')
  })

  it('survives a function that throws, whose error is told as that of a listener is', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ name: 'a' })
    const errors: unknown[] = []
    const before = process.listeners('uncaughtException')
    process.removeAllListeners('uncaughtException')
    process.once('uncaughtException', (error) => errors.push(error))
    node.aggregate('load').set(() => {
      throw new Error('mine')
    })
    await net.advance(10)
    for (const listener of before) process.on('uncaughtException', listener)
    expect(errors).toMatchObject([{ message: 'mine' }])
    node.aggregate('load').set(2)
    await net.advance(2 * EPOCH_MS)
    expect(node.aggregate('load').latest?.mean.value).toBe(2)
  })

  it('refuses what cannot be', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ name: 'a' })
    const load = node.aggregate('load')
    expect(() => load.set(Number.NaN)).toThrow('finite number')
    expect(() => load.set('7' as unknown as number)).toThrow('finite number')
    expect(() => node.aggregate('')).toThrow('takes 0 bytes')
    expect(() => node.aggregate('x', { signal: AbortSignal.abort() })).toThrow('aborted')
    for (let i = 1; i < 64; i++) node.aggregate(`q${i}`)
    expect(() => node.aggregate('one more')).toThrow('more than 64')
    load[Symbol.dispose]()
    node.aggregate('one more')
    await node.close()
    expect(() => node.aggregate('load')).toThrow('closed')
  })
})
