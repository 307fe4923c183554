import { describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { virtualNetwork } from '../../testing/index.ts'

function record(node: HearsayNode, seen: string[] = []): string[] {
  node.on('event', ({ name }) => seen.push(name))
  return seen
}

describe('a member that returns from a partition', () => {
  /** Returns the events that a partitioned member has delivered some time after it returns. */
  async function run(seed: number, partitionMs: number, serf = {}, isManual = false): Promise<string[]> {
    const net = virtualNetwork({ seed })
    const a = await net.createNode({ name: 'a', serf })
    const b = await net.createNode({ name: 'b', join: 'a', serf })
    a.sendEvent('before the first join')
    await net.advance(3000)
    const c = await net.createNode({ name: 'c', join: ['a', 'b'], serf })
    const seen = record(c)
    await net.advance(3000)
    const heal = net.partition([a, b], [c])
    await net.advance(20_000)
    a.sendEvent('deploy')
    await net.advance(partitionMs - 20_000)
    heal()
    if (isManual) await net.settle(c.join(a.address))
    await net.advance(45_000)
    return seen
  }

  // regression: event-lost-after-partition
  it('delivers the events that it missed', async () => {
    for (let seed = 1; seed <= 12; seed++) expect(await run(seed, 40_000 + 2100 * seed)).toEqual(['deploy'])
  })

  it('delivers them if it was paused, so that only the others have reaped it', async () => {
    const net = virtualNetwork()
    const a = await net.createNode({ name: 'a' })
    const b = await net.createNode({ name: 'b', join: 'a' })
    const seen = record(b)
    await net.advance(3000)
    net.pause(b)
    await net.advance(90_000)
    a.sendEvent('deploy')
    await net.advance(10_000)
    await net.fastForward(25 * 3_600_000)
    await net.until(() => a.member('b') === undefined)
    net.resume(b)
    await net.settle(b.join(a.address))
    await net.advance(45_000)
    expect(seen).toEqual(['deploy'])
  })

  it('delivers them after an explicit join, even if the two sides have reaped each other', async () => {
    expect(await run(1, 60_000, {}, true)).toEqual(['deploy'])
    expect(await run(1, 120_000, { reconnectTimeoutMs: 10_000 }, true)).toEqual(['deploy'])
  })
})

describe('a node that restarts with a snapshot', () => {
  async function pair() {
    const net = virtualNetwork()
    const first = await net.createNode({ name: 'first', snapshot: '/snapshot' })
    const other = await net.createNode({ name: 'other', join: 'first' })
    await net.advance(1000)
    return { net, first, other, seen: record(first) }
  }

  // regression: old-events-run-again
  it('does not repeat events after a graceful leave, including those that arrived while it was leaving', async () => {
    const { net, first, other, seen } = await pair()
    other.sendEvent('v1')
    await net.advance(1000)
    const leaving = first.leave()
    await net.advance(1)
    other.sendEvent('v2')
    await net.settle(leaving)
    expect(seen).toEqual(['v1', 'v2'])
    const restarted = await net.restart(first)
    record(restarted, seen)
    expect(restarted.members()).toHaveLength(1)
    await net.until(() => restarted.member('other')?.status === 'alive')
    other.sendEvent('v3')
    await net.advance(35_000)
    expect(seen).toEqual(['v1', 'v2', 'v3'])
  })

  it('does not repeat an event whose listener crashed the process', async () => {
    const { net, first, other, seen } = await pair()
    first.on('event', () => net.crash(first))
    other.sendEvent('fatal')
    await net.advance(1000)
    record(await net.restart(first), seen)
    await net.advance(35_000)
    expect(seen).toEqual(['fatal'])
  })

  it('does not deliver the events that its first join skipped', async () => {
    const { net, other } = await pair()
    other.sendEvent('old')
    await net.advance(3000)
    const late = await net.createNode({ name: 'late', join: 'other', snapshot: '/snapshot' })
    await net.advance(1000)
    net.crash(late)
    const seen = record(await net.restart(late))
    await net.advance(35_000)
    expect(seen).toEqual([])
  })

  it('delivers the events of a cluster that has restarted with lower clocks', async () => {
    const { net, first, other, seen } = await pair()
    for (const name of ['v1', 'v2']) {
      other.sendEvent(name)
      await net.advance(500)
    }
    await net.settle(Promise.all([first.leave(), other.leave()]))
    await net.createNode({ name: 'x' })
    const y = await net.createNode({ name: 'y', join: 'x' })
    await net.advance(1000)
    record(await net.restart(first, { join: 'x' }), seen)
    await net.advance(200)
    y.sendEvent('v3')
    await net.advance(1000)
    expect(seen).toEqual(['v1', 'v2', 'v3'])
  })
})

describe('a node with a slow listener', () => {
  /** Three members. Each event takes the member `slow` 50 ms, so a full event buffer takes it 25 seconds. */
  async function cluster(options: { snapshot?: string } = {}) {
    const net = virtualNetwork({ seed: 1 })
    const a = await net.createNode({ name: 'a' })
    const b = await net.createNode({ name: 'b', join: 'a' })
    const slow = await net.createNode({ name: 'slow', join: 'a', ...options })
    await net.advance(3000)
    slow.on('event', () => net.block(slow, 50))
    const recordSuspects = (): string[] => {
      const suspects: string[] = []
      for (const node of [a, b, slow]) node.on('suspect', ({ name }) => suspects.push(name))
      return suspects
    }
    return { net, a, b, slow, seen: record(slow), recordSuspects }
  }

  /** Returns once `slow` has begun to deliver the 500 events that it missed in a partition. */
  async function healed(options: { snapshot?: string }) {
    const running = await cluster(options)
    const { net, a, b, slow, seen } = running
    const heal = net.partition([a, b], [slow])
    await net.advance(20_000)
    const names = Array.from({ length: 500 }, (_, i) => `e${i}`)
    for (const name of names) a.sendEvent(name)
    await net.advance(120_000)
    heal()
    await net.until(() => seen.length > 0, 60_000)
    return { ...running, names }
  }

  describe.each([{}, { snapshot: '/snapshot' }])('and the options %j', (options) => {
    it('keeps answering probes while it delivers the events that it missed', async () => {
      const { net, seen, names, recordSuspects } = await healed(options)
      const suspects = recordSuspects()
      await net.advance(60_000)
      expect(suspects).toEqual([])
      expect(seen).toEqual(names)
    })

    it('keeps answering probes in a long flood, counts what it drops, and then catches up', async () => {
      const { net, a, slow, seen, recordSuspects } = await cluster(options)
      const suspects = recordSuspects()
      const stop = net.setInterval(() => a.sendEvent('flood'), 8)
      await net.advance(60_000)
      stop()
      await net.advance(240_000)
      a.sendEvent('last')
      await net.advance(1000)
      expect(suspects).toEqual([])
      expect(seen.at(-1)).toBe('last')
      expect(slow.stats().dropped).toHaveProperty('ERR_OVERLOADED')
    })

    it('does not make a new event wait for the missed ones', async () => {
      const { net, b, seen, names } = await healed(options)
      await net.advance(5000)
      b.sendEvent('new')
      await net.advance(1000)
      expect(seen).toContain('new')
      await net.advance(60_000)
      expect(seen.filter((name) => name !== 'new')).toEqual(names)
    })

    it('closes without delivering the waiting events, and counts them', async () => {
      const { net, slow, seen, names } = await healed(options)
      await net.advance(1000)
      await net.settle(slow.close())
      expect(seen.length).toBeLessThan(50)
      expect(slow.stats().dropped).toMatchObject({ ERR_OVERLOADED: names.length - seen.length })
    })
  })

  it('loses none of its own events if its listener is only a little slow, even if it closes at once', async () => {
    const net = virtualNetwork()
    const node = await net.createNode()
    const seen = record(node.on('event', () => net.block(node, 0.01)))
    for (let i = 0; i < 6000; i++) node.sendEvent(`e${i}`)
    await net.settle(node.close())
    expect(seen).toHaveLength(6000)
  })

  it('limits the backlog of its own events', async () => {
    const net = virtualNetwork()
    const node = await net.createNode()
    const seen = record(node.on('event', () => net.block(node, 5)))
    for (let i = 0; i < 5000; i++) node.sendEvent(`e${i}`)
    await net.advance(60_000)
    expect([seen.length < 5000, seen.at(-1)]).toEqual([true, 'e4999'])
    expect(node.stats().dropped).toEqual({ ERR_OVERLOADED: 5000 - seen.length })
  })
})
