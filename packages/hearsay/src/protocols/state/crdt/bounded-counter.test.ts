import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { copies, exchange } from '../../../../../../test/support/copies.ts'
import { OptionError } from '../../../base/option-error.ts'
import { BoundedCounter } from './bounded-counter.ts'
import type { Replica } from './replica.ts'
import type { Tally } from './tally.ts'

type Copy = Replica<Tally, BoundedCounter>

describe('a bounded counter', () => {
  it('is never oversold, whoever sells, hands over and hears of whom', () => {
    const step = fc.tuple(
      fc.constantFrom('take', 'add', 'transfer', 'hear'),
      fc.nat(3),
      fc.nat(3),
      fc.integer({ min: 1, max: 9 }),
    )
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const shops = copies(BoundedCounter, 'abcd')
        let stock = 0
        for (const [what, who, other, amount] of steps) {
          const [shop, neighbour] = [shops[who] as Copy, shops[other] as Copy]
          if (what === 'hear') shop.receive(neighbour.encode())
          else if (what === 'transfer') shop.value.transfer(neighbour.replica, amount)
          else if (what === 'add') {
            shop.value.add(amount)
            stock += amount
          } else if (shop.value.take(amount).granted) stock -= amount
          expect(shop.value.available).toBeGreaterThanOrEqual(0)
        }
        expect(stock).toBeGreaterThanOrEqual(0)
        exchange(shops)
        for (const { value } of shops) expect(value.value).toBe(stock)
        exchange(shops) // some have handed over what others had asked for
        expect(shops.reduce((sum, { value }) => sum + value.available, 0)).toBe(stock)
      }),
    )
  })

  it('says when it refuses how much could be had, and who has more', () => {
    const [a, b, c] = copies(BoundedCounter, 'abc') as [Copy, Copy, Copy]
    a.value.add(10)
    expect(a.value.transfer('b', 3)).toEqual({ granted: true })
    c.value.add(5)
    exchange([a, b, c])
    const refusal = {
      granted: false,
      available: 3,
      holders: [
        { replica: 'a', rights: 7 },
        { replica: 'c', rights: 5 },
      ],
    }
    expect([b.value.take(4), b.value.value]).toEqual([refusal, 15])
    expect([b.value.take(3), b.value.available, b.value.value]).toEqual([{ granted: true }, 0, 12])
  })

  it('leaves to one heir what a dead replica had, though several see to it', () => {
    const [a, b, c] = copies(BoundedCounter, 'abc') as [Copy, Copy, Copy]
    a.value.add(10)
    a.value.take(4)
    exchange([a, b, c])
    for (const { value } of [b, c]) value.inherit('a', 'c')
    exchange([b, c])
    expect([b.value.available, c.value.available, c.value.value]).toEqual([0, 6, 6])
    b.value.inherit('a', 'c')
    expect(b.value.value).toBe(6)
  })

  it('never reads below 0, though it heard of a sale before it heard of the stock', () => {
    const [a, b, c] = copies(BoundedCounter, 'abc') as [Copy, Copy, Copy]
    a.value.add(5)
    a.value.transfer('b', 5)
    b.receive(a.encode())
    const before = b.outline()
    b.value.take(5)
    expect(c.receive(b.since(before) as Uint8Array)).toBe(true)
    expect(c.value.value).toBe(0)
  })

  it('takes whole amounts above 0, and hands over to somebody', () => {
    const [{ value }] = copies(BoundedCounter, 'a') as [Copy]
    for (const amount of [0, -1, 0.5, Number.NaN]) expect(() => value.take(amount)).toThrow(OptionError)
    expect(() => value.transfer('', 1)).toThrow(OptionError)
  })
})
