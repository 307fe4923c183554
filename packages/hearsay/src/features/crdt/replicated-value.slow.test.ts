import type { NodeWarning } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { createJoinedCluster } from '../../../../../test/support/virtual-cluster.ts'
import { BoundedCounter } from './protocol/types/bounded-counter.ts'
import { GCounter } from './protocol/types/g-counter.ts'
import { LwwRegister } from './protocol/types/lww-register.ts'
import { OrSet } from './protocol/types/or-set.ts'
import { dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'

type Pair = [DataNode, DataNode]

describe('ReplicatedValue', () => {
  it('converges on all nodes and syncs to a late joiner', async () => {
    const net = dataNetwork({ seed: 3, loss: 0.1 })
    const nodes = await createJoinedCluster(net, 5)
    const counters = nodes.map((node) => node.crdt('likes', GCounter))
    for (const [i, { value }] of counters.entries()) value.add(i + 1)
    expect(await net.until(() => counters.every(({ value }) => value.value === 15))).toBeLessThan(5000)
    const late = (await net.createNode({ name: 'late', join: 'n0' })).crdt('likes', GCounter)
    await net.settle(late.ready())
    expect(late.value.value).toBe(15)
  })

  it('broadcasts deltas along its own tree, and sends nothing before the first one', async () => {
    const net = dataNetwork()
    const nodes = [await net.createNode({ name: 'n0' })]
    for (let i = 1; i < 4; i++) nodes.push(await net.createNode({ name: `n${i}`, join: 'n0' }))
    const counters = nodes.map((node) => node.crdt('likes', GCounter))
    await net.advance(120_000) // anti-entropy has backed off
    const sentTypes = (): string => JSON.stringify(nodes.map((node) => node.stats().messagesSent))
    expect(sentTypes()).not.toContain('crdt_tree')
    counters[1]?.value.add(1)
    expect(await net.until(() => counters.every(({ value }) => value.value === 1))).toBeLessThan(300)
    expect(sentTypes()).toContain('crdt_tree')
    expect(nodes[0]?.stats().broadcasts?.delivered).toBe(0)
  })

  it('never oversells a bounded counter during a partition', async () => {
    const net = dataNetwork({ seed: 4 })
    const nodes = await createJoinedCluster(net, 4)
    const stocks = nodes.map((node) => node.crdt('stock', BoundedCounter))
    stocks[0]?.value.add(100)
    for (const { replica } of stocks.slice(1)) expect(stocks[0]?.value.transfer(replica, 25).granted).toBe(true)
    await net.advance(1000)
    const heal = net.partition(nodes.slice(0, 2), nodes.slice(2))
    const sold = stocks.map(({ value }) => {
      let count = 0
      while (value.take(2).granted) count += 2
      return count
    })
    expect(sold).toEqual([24, 24, 24, 24])
    heal()
    await net.until(() => stocks.every(({ value }) => value.value === 4))
  })

  it('reports local and remote changes, coalesced for slow consumers', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const own = a.crdt('names', OrSet)
    const other = b.crdt('names', OrSet)
    const seen: number[] = []
    own.on('change', (names) => seen.push(names.values().length))
    const iterator = own.changes()
    own.value.add('x')
    await net.advance(100)
    other.value.add('y')
    await net.advance(100)
    expect(seen).toEqual([1, 2])
    expect((await iterator.next()).value.values()).toHaveLength(2)
    const next = iterator.next()
    other.value.add('z')
    expect((await net.settle(next)).value).toBe(own.value)
    void own.close()
    expect(await iterator.next()).toMatchObject({ done: true })
  })

  it('shares one replica between handles and releases it with the last', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const abort = new AbortController()
    const first = a.crdt('x', GCounter)
    const second = a.crdt('x', GCounter, { signal: abort.signal })
    first.value.add(1)
    expect([second.value.value, second.replica]).toEqual([1, first.replica])
    void first.close()
    expect(() => first.value.add(1)).toThrow('closed')
    second.value.add(1)
    abort.abort()
    expect(second.isClosed).toBe(true)
    await net.advance(100)
    const alone = b.crdt('x', GCounter)
    await net.settle(alone.ready())
    expect(alone.value.value).toBe(0)
  })

  it('is ready immediately on a single node', async () => {
    const net = dataNetwork()
    const node = await net.createNode({ name: 'x' })
    const before = net.now
    await net.settle(node.crdt('x', LwwRegister).ready())
    expect(net.now - before).toBeLessThan(10)
  })

  it('has a finding on both nodes for as long as their types differ', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    a.crdt('x', GCounter)
    const wrong = b.crdt('x', OrSet)
    await net.advance(300_000)
    expect([a.findings(), b.findings()]).toMatchObject([
      [{ code: 'ERR_VALUE_REJECTED', message: expect.stringContaining('"x" from n1: the peer has it open as or-set') }],
      [{ code: 'ERR_VALUE_REJECTED', message: expect.stringContaining('"x" from n0') }],
    ])
    await net.settle(wrong.close())
    await net.until(() => a.findings().length + b.findings().length === 0, 130_000)
  })

  it('hands over within its region, and compares across regions now and then', async () => {
    const net = dataNetwork()
    const nodes: DataNode[] = []
    for (const [i, region] of ['far', 'far', 'near', 'near'].entries())
      nodes.push(await net.createNode({ name: `n${i}`, join: i === 0 ? [] : 'n0', region }))
    const maps = nodes.map((node) => node.crdt('x', LwwRegister))
    const large = 'x'.repeat(60_000) // too large to broadcast
    await net.advance(300_000)
    maps[3]?.value.set(large)
    await net.settle((maps[3] as (typeof maps)[0]).close())
    expect(maps.slice(0, 3).map(({ value }) => value.value === large)).toEqual([false, false, true])
    await net.until(() => maps.every(({ value }) => value.value === large))
  })

  it('rejects invalid arguments, warns about a type mismatch, and closes with its node', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const value = a.crdt('x', GCounter)
    expect(() => a.crdt('x', OrSet)).toThrow('already open as g-counter, not or-set')
    expect(() => a.crdt('', OrSet)).toThrow('is 0 bytes')
    expect(() => a.crdt('y', OrSet, { signal: AbortSignal.abort() })).toThrow('aborted')
    await expect(value.ready({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    const warnings: NodeWarning[] = []
    b.on('warning', (warning) => warnings.push(warning))
    b.crdt('x', OrSet)
    await net.advance(5000)
    expect(warnings).toMatchObject([{ code: 'ERR_VALUE_REJECTED', peer: a.address }])
    expect(warnings[0]?.message).toContain('value "x"')
    const waiting = value.ready()
    const rejected = expect(waiting).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    await net.settle(a.leave())
    await rejected
    expect(() => value.value.add(1)).toThrow('closed')
    expect(() => a.crdt('x', GCounter)).toThrow('closed')
  })
})
