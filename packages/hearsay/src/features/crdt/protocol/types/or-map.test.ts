import { describe, expect, it } from 'vitest'
import { createReplicas, exchange } from '../../../../../../../test/support/replicas.ts'
import type { DotStore } from './dot-store.ts'
import { Flag } from './flag.ts'
import { MvRegister } from './mv-register.ts'
import { OrMap } from './or-map.ts'
import { OrSet } from './or-set.ts'
import { PnCounter } from './pn-counter.ts'
import type { CrdtReplica } from './replica.ts'

type ReplicaPair<Api> = [CrdtReplica<DotStore, Api>, CrdtReplica<DotStore, Api>]

describe('OrMap', () => {
  it('removes only the observed updates when a key is deleted', () => {
    const [a, b] = createReplicas(OrMap, 'ab') as ReplicaPair<OrMap>
    a.value.at('cart', OrSet).add('apples')
    a.value.at('cart', OrSet).add('pears')
    exchange([a, b])
    a.value.at('cart', OrSet).add('plums')
    expect(b.value.delete('cart')).toBe(true)
    exchange([a, b])
    for (const { value } of [a, b]) expect(value.at('cart', OrSet).values()).toEqual(['plums'])
  })

  it('supports nested maps and drops keys that become empty', () => {
    const [a, b] = createReplicas(OrMap, 'ab') as ReplicaPair<OrMap>
    const likes = a.value.at('articles', OrMap).at('first', PnCounter)
    likes.add(3)
    a.value.at('open', Flag).enable()
    exchange([a, b])
    b.value.at('articles', OrMap).at('first', PnCounter).add(-1)
    exchange([a, b])
    expect([likes.value, b.value.keys().sort()]).toEqual([2, ['articles', 'open']])
    b.value.at('articles', OrMap).delete('first')
    exchange([a, b])
    expect([a.value.keys(), a.value.has('articles'), a.value.delete('articles')]).toEqual([['open'], false, false])
  })
})

describe('OrSet', () => {
  it('keeps an element that is added concurrently with its removal', () => {
    const [a, b] = createReplicas(OrSet, 'ab') as ReplicaPair<OrSet>
    a.value.add({ sku: 7 })
    exchange([a, b])
    expect([b.value.delete({ sku: 7 }), b.value.has({ sku: 7 }), b.value.delete({ sku: 7 })]).toEqual([
      true,
      false,
      false,
    ])
    a.value.add({ sku: 7 })
    exchange([a, b])
    expect([a.value.values(), b.value.has({ sku: 7 })]).toEqual([[{ sku: 7 }], true])
  })

  it('syncs in bytes proportional to the changes, not to the set size', () => {
    const [a, b] = createReplicas(OrSet, 'ab') as ReplicaPair<OrSet>
    for (let i = 0; i < 3000; i++) a.value.add(`guest ${i}`)
    b.receive(a.encode())
    for (let i = 0; i < 10; i++) {
      a.value.delete(`guest ${300 * i}`)
      b.value.add(`late guest ${i}`)
    }
    const [toB, toA] = [a.since(b.summary()), b.since(a.summary())] as [Uint8Array, Uint8Array]
    expect(a.summary().length + b.summary().length + toA.length + toB.length).toBeLessThan(500)
    expect([a.receive(toA), b.receive(toB), a.value.values().length]).toEqual([true, true, 3000])
    expect([a.since(b.summary()), b.since(a.summary())]).toEqual([undefined, undefined])
  })

  it('keeps no tombstones', () => {
    const [a, b] = createReplicas(OrSet, 'ab') as ReplicaPair<OrSet>
    for (let i = 0; i < 500; i++) {
      a.value.add(`guest ${i}`)
      b.receive(a.encode())
      b.value.delete(`guest ${i}`)
      a.receive(b.encode())
    }
    expect(a.value.values()).toEqual([])
    expect(a.encode().length).toBeLessThan(12)
  })
})

describe('MvRegister', () => {
  it('keeps concurrent values in a consistent order until a write replaces them', () => {
    const [a, b] = createReplicas(MvRegister, 'ab') as ReplicaPair<MvRegister>
    a.value.set('tea')
    b.value.set('coffee')
    exchange([a, b])
    expect(a.value.values).toEqual(b.value.values)
    expect(new Set(a.value.values)).toEqual(new Set(['coffee', 'tea']))
    b.value.set('water')
    exchange([a, b])
    expect(a.value.values).toEqual(['water'])
  })

  it('reaches the same state when replicas resolve a conflict concurrently', () => {
    const [a, b] = createReplicas(MvRegister, 'ab') as ReplicaPair<MvRegister>
    a.value.set(3)
    b.value.set(20)
    exchange([a, b])
    for (const { value } of [a, b]) value.resolve((x, y) => Number(x) - Number(y))
    expect([a.value.values, b.value.values]).toEqual([[20], [20]])
    expect(a.receive(b.encode())).toBe(false)
  })

  it('replaces only the values in a causal context read on another replica', () => {
    const [a, b] = createReplicas(MvRegister, 'ab') as ReplicaPair<MvRegister>
    a.value.set(1)
    const { seen } = a.value
    a.value.set(2)
    b.value.set(3, seen)
    exchange([a, b])
    expect(a.value.values).toEqual([2, 3])
  })
})

describe('PnCounter', () => {
  it('does not count twice after a lost delta', () => {
    const [a, b] = createReplicas(PnCounter, 'ab') as ReplicaPair<PnCounter>
    a.value.add(5)
    b.receive(a.encode())
    a.value.add(-2)
    const lost = a.summary()
    a.value.add(4)
    b.receive(a.since(lost) as Uint8Array)
    expect(b.value.value).toBe(7)
  })

  it('rejects non-integer amounts', () => {
    const [{ value }] = createReplicas(PnCounter, 'a') as ReplicaPair<PnCounter>
    expect(() => value.add(0.5)).toThrow('PnCounter.amount is 0.5')
  })
})
