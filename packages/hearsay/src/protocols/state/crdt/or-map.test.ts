import { describe, expect, it } from 'vitest'
import { copies, exchange } from '../../../../../../test/support/copies.ts'
import type { DotStore } from './dot-store.ts'
import { Flag } from './flag.ts'
import { MvRegister } from './mv-register.ts'
import { OrMap } from './or-map.ts'
import { OrSet } from './or-set.ts'
import { PnCounter } from './pn-counter.ts'
import type { Replica } from './replica.ts'

type Two<Api> = [Replica<DotStore, Api>, Replica<DotStore, Api>]

describe('a map of replicated values', () => {
  it('loses by a removal what the remover has seen, and nothing else', () => {
    const [a, b] = copies(OrMap, 'ab') as Two<OrMap>
    a.value.at('cart', OrSet).add('apples')
    a.value.at('cart', OrSet).add('pears')
    exchange([a, b])
    a.value.at('cart', OrSet).add('plums')
    expect(b.value.delete('cart')).toBe(true)
    exchange([a, b])
    for (const { value } of [a, b]) expect(value.at('cart', OrSet).values()).toEqual(['plums'])
  })

  it('has maps within maps, and a key only as long as something is under it', () => {
    const [a, b] = copies(OrMap, 'ab') as Two<OrMap>
    const likes = a.value.at('posts', OrMap).at('first', PnCounter)
    likes.add(3)
    a.value.at('open', Flag).enable()
    exchange([a, b])
    b.value.at('posts', OrMap).at('first', PnCounter).add(-1)
    exchange([a, b])
    expect([likes.value, b.value.keys().sort()]).toEqual([2, ['open', 'posts']])
    b.value.at('posts', OrMap).delete('first')
    exchange([a, b])
    expect([a.value.keys(), a.value.has('posts'), a.value.delete('posts')]).toEqual([['open'], false, false])
  })
})

describe('a set', () => {
  it('keeps an element that one adds again while another removes it', () => {
    const [a, b] = copies(OrSet, 'ab') as Two<OrSet>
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

  it('is brought up to date by little more than what changed, however much is in it', () => {
    const [a, b] = copies(OrSet, 'ab') as Two<OrSet>
    for (let i = 0; i < 3000; i++) a.value.add(`guest ${i}`)
    b.receive(a.encode())
    for (let i = 0; i < 10; i++) {
      a.value.delete(`guest ${300 * i}`)
      b.value.add(`late guest ${i}`)
    }
    const [toB, toA] = [a.since(b.outline()), b.since(a.outline())] as [Uint8Array, Uint8Array]
    expect(a.outline().length + b.outline().length + toA.length + toB.length).toBeLessThan(500)
    expect([a.receive(toA), b.receive(toB), a.value.values().length]).toEqual([true, true, 3000])
    expect([a.since(b.outline()), b.since(a.outline())]).toEqual([undefined, undefined])
  })

  it('is no larger for what was in it once', () => {
    const [a, b] = copies(OrSet, 'ab') as Two<OrSet>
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

describe('a register that loses no write', () => {
  it('has all concurrent values in one order, until one is written that has seen them', () => {
    const [a, b] = copies(MvRegister, 'ab') as Two<MvRegister>
    a.value.set('tea')
    b.value.set('coffee')
    exchange([a, b])
    expect(a.value.values).toEqual(b.value.values)
    expect(new Set(a.value.values)).toEqual(new Set(['coffee', 'tea']))
    b.value.set('water')
    exchange([a, b])
    expect(a.value.values).toEqual(['water'])
  })

  it('is settled alike by all who do it at the same time, who then have nothing to tell', () => {
    const [a, b] = copies(MvRegister, 'ab') as Two<MvRegister>
    a.value.set(3)
    b.value.set(20)
    exchange([a, b])
    for (const { value } of [a, b]) value.settle((x, y) => Number(x) - Number(y))
    expect([a.value.values, b.value.values]).toEqual([[20], [20]])
    expect(a.receive(b.encode())).toBe(false)
  })

  it('takes a write by what its writer had seen, elsewhere and earlier', () => {
    const [a, b] = copies(MvRegister, 'ab') as Two<MvRegister>
    a.value.set(1)
    const { seen } = a.value
    a.value.set(2)
    b.value.set(3, seen)
    exchange([a, b])
    expect(a.value.values).toEqual([2, 3])
  })
})

describe('a counter that goes both ways', () => {
  it('counts no change twice though one before it was lost', () => {
    const [a, b] = copies(PnCounter, 'ab') as Two<PnCounter>
    a.value.add(5)
    b.receive(a.encode())
    a.value.add(-2)
    const lost = a.outline()
    a.value.add(4)
    b.receive(a.since(lost) as Uint8Array)
    expect(b.value.value).toBe(7)
  })

  it('takes whole amounts only', () => {
    const [{ value }] = copies(PnCounter, 'a') as Two<PnCounter>
    expect(() => value.add(0.5)).toThrow('PnCounter.amount is 0.5')
  })
})
