import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Json } from '../json.ts'
import type { Workload, WorkloadContext } from '../workload.ts'
import { CounterWorkload } from './counter.ts'
import { GSet } from './index.ts'
import { TxnRwRegister } from './txn-rw-register.ts'

/** One workload per node. An update reaches its own node immediately, and the others when the test delivers it. */
class Nodes<W extends Workload> {
  readonly all: W[]
  readonly updates: Json[] = []

  constructor(count: number, create: (context: WorkloadContext) => W) {
    this.all = Array.from({ length: count }, (_, i) =>
      create({
        instanceId: `n${i}`,
        publish: (update) => {
          this.updates.push(update)
          this.all[i]?.onUpdate(update)
        },
      }),
    )
  }

  /** Delivers all updates to every node, in a different order per node and with some duplicates. */
  spread(orders: readonly (readonly number[])[]): void {
    for (const [i, node] of this.all.entries()) {
      const order = orders[i] ?? []
      const places = this.updates.map((_, place) => place).sort((a, b) => (order[a] ?? 0) - (order[b] ?? 0))
      for (const place of [...places, ...places.slice(0, 3)]) node.onUpdate(this.updates[place])
    }
  }

  read(field: string, request = { type: 'read' }): Json[] {
    return this.all.map((node) => node.request(request)[field] as Json)
  }
}

const NODES = 3
const orders = fc.array(fc.array(fc.nat(), { minLength: 30, maxLength: 30 }), { minLength: NODES, maxLength: NODES })

describe('updates in any order and with duplicates', () => {
  it('make counters converge on the sum', () => {
    const adds = fc.array(fc.tuple(fc.nat(NODES - 1), fc.integer({ min: -9, max: 9 })), { maxLength: 30 })
    fc.assert(
      fc.property(adds, orders, (list, order) => {
        const nodes = new Nodes(NODES, (context) => new CounterWorkload(context, true))
        for (const [node, delta] of list) nodes.all[node]?.request({ type: 'add', delta })
        nodes.spread(order)
        const sum = list.reduce((total, [, delta]) => total + delta, 0)
        expect(nodes.read('value')).toEqual([sum, sum, sum])
      }),
    )
  })

  it('make sets converge on the union', () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(NODES - 1), fc.nat(20)), { maxLength: 30 }), orders, (list, order) => {
        const nodes = new Nodes(NODES, (context) => new GSet(context))
        for (const [node, element] of list) nodes.all[node]?.request({ type: 'add', element })
        nodes.spread(order)
        const union = [...new Set(list.map(([, element]) => element))].sort((a, b) => a - b)
        for (const value of nodes.read('value')) expect([...(value as number[])].sort((a, b) => a - b)).toEqual(union)
      }),
    )
  })

  it('make registers converge on a written value', () => {
    const writes = fc.array(fc.tuple(fc.nat(NODES - 1), fc.nat(2), fc.nat(2)), { maxLength: 20 })
    const look = { type: 'txn', txn: [0, 1, 2].map((key) => ['r', key, null]) }
    fc.assert(
      fc.property(writes, orders, (list, order) => {
        const nodes = new Nodes(NODES, (context) => new TxnRwRegister(context))
        const written = new Set(['null'])
        for (const [i, [node, a, b]] of list.entries()) {
          const txn = [
            ['w', a, i],
            ['w', b, i],
          ]
          nodes.all[node]?.request({ type: 'txn', txn })
          written.add(String(i))
        }
        nodes.spread(order)
        const [first, ...others] = nodes.read('txn', look)
        for (const other of others) expect(other).toEqual(first)
        for (const [, , value] of first as [string, number, number | null][]) expect(written).toContain(String(value))
      }),
    )
  })
})

describe('transactions', () => {
  it('that causally follow another win on every node, in any delivery order', () => {
    for (const isReversed of [false, true]) {
      const nodes = new Nodes(3, (context) => new TxnRwRegister(context))
      const [a, b, c] = nodes.all as [TxnRwRegister, TxnRwRegister, TxnRwRegister]
      b.request({ type: 'txn', txn: [['w', 1, 'first']] })
      a.onUpdate(nodes.updates[0])
      a.request({ type: 'txn', txn: [['w', 1, 'second']] })
      for (const update of isReversed ? nodes.updates.toReversed() : nodes.updates) c.onUpdate(update)
      expect(c.request({ type: 'txn', txn: [['r', 1, null]] })['txn']).toEqual([['r', 1, 'second']])
    }
  })

  it('read their own writes, and publish only the last write to a register', () => {
    const nodes = new Nodes(1, (context) => new TxnRwRegister(context))
    const txn = [
      ['r', 1, null],
      ['w', 1, 5],
      ['r', 1, null],
      ['w', 1, 6],
    ]
    expect(nodes.all[0]?.request({ type: 'txn', txn })['txn']).toEqual([
      ['r', 1, null],
      ['w', 1, 5],
      ['r', 1, 5],
      ['w', 1, 6],
    ])
    expect(nodes.updates).toEqual([{ time: 1, instanceId: 'n0', writes: [[1, 6]] }])
  })

  it('that only read publish nothing', () => {
    const nodes = new Nodes(1, (context) => new TxnRwRegister(context))
    nodes.all[0]?.request({ type: 'txn', txn: [['r', 1, null]] })
    expect(nodes.updates).toEqual([])
  })
})

describe('a malformed update', () => {
  it('is ignored', () => {
    const context: WorkloadContext = { instanceId: 'n0', publish: () => {} }
    for (const workload of [new CounterWorkload(context, true), new GSet(context)]) {
      const before = workload.request({ type: 'read' })
      for (const update of [null, 5, { instanceId: 'x', plus: -1, minus: 0 }, { time: 'x' }]) workload.onUpdate(update)
      expect(workload.request({ type: 'read' })).toEqual(before)
    }
  })
})
