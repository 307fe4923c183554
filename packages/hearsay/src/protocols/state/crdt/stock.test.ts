import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { copies, exchange } from '../../../../../../test/support/copies.ts'
import type { Replica } from './replica.ts'
import { RESERVED } from './names.ts'
import { Stock } from './stock.ts'
import type { Tally } from './tally.ts'

type Copy = Replica<Tally, Stock>

/** Copies that know one another. */
function shops(names: string): Copy[] {
  const all = copies(Stock, names)
  for (const { value } of all) value.onGone('nobody')
  exchange(all)
  return all
}

/** Until nobody has anything to say. */
function settle(all: readonly Copy[]): void {
  for (let round = 0; round < 12; round++) exchange(all)
}

describe('a stock', () => {
  it('is never oversold, though anybody may be held for dead at any time and go on selling', () => {
    const step = fc.tuple(
      fc.constantFrom('take', 'take', 'add', 'transfer', 'hear', 'hear', 'hear', 'bury'),
      fc.nat(4),
      fc.nat(4),
      fc.integer({ min: 1, max: 9 }),
    )
    fc.assert(
      fc.property(fc.array(step, { maxLength: 150 }), (steps) => {
        const all = shops('abcde')
        let left = 0
        for (const [what, who, other, amount] of steps) {
          const [shop, neighbour] = [all[who] as Copy, all[other] as Copy]
          if (what === 'hear') shop.receive(neighbour.encode())
          else if (what === 'bury') shop.value.onGone(neighbour.replica)
          else if (what === 'transfer') shop.value.transfer(neighbour.replica, amount)
          else if (what === 'add') {
            shop.value.add(5 * amount)
            left += 5 * amount
          } else if (shop.value.take(amount).granted) left -= amount
          expect(all.reduce((sum, { value }) => sum + value.available, 0)).toBeLessThanOrEqual(left)
        }
      }),
      { numRuns: 300 },
    )
  })

  it('leaves to others what a dead replica had, but for what it may have sold without telling', () => {
    const all = shops('abcdef')
    const [dead, ...live] = all as [Copy, ...Copy[]]
    dead.value.add(100)
    settle(all)
    const untold = dead.value.available
    expect(untold).toBe(25)
    expect(dead.value.take(untold).granted).toBe(true) // nobody hears of it
    for (const { value } of live) value.onGone(dead.replica)
    settle(live)
    let sold = 0
    for (let round = 0; round < 200; round++) {
      for (const { value } of live) if (value.take().granted) sold++
      exchange(live)
    }
    expect(sold).toBe(75)
  })

  it('is sold to the last one by a replica that was only cut off', () => {
    const all = shops('abcdef')
    const [lost, ...others] = all as [Copy, ...Copy[]]
    lost.value.add(40)
    settle(all)
    for (const { value } of others) value.onGone(lost.replica)
    settle(all)
    let sold = 0
    for (let round = 0; round < 100; round++) {
      for (const { value } of all) if (value.take().granted) sold++
      exchange(all)
    }
    expect([sold, lost.value.value]).toEqual([40, 0])
  })

  it('is handed over by a replica that ends', () => {
    const all = shops('abcdef')
    const [leaving, ...others] = all as [Copy, ...Copy[]]
    leaving.value.add(100)
    settle(all)
    leaving.value.onEnd()
    for (const copy of others) copy.receive(leaving.encode())
    settle(others)
    expect(leaving.value.available).toBe(0)
    expect(others.reduce((sum, { value }) => sum + value.available, 0)).toBeGreaterThan(0)
    expect(others[0]?.value.value).toBe(100)
  })

  it('has nobody to wait for where there is one replica', () => {
    const [alone] = copies(Stock, 'a') as [Copy]
    alone.value.add(3)
    expect([alone.value.take(3).granted, alone.value.take().granted]).toEqual([true, false])
  })

  it('survives forged counts', () => {
    const name = fc.constantFrom(
      '',
      'a',
      'b',
      'c',
      ...'#^>~$'.split('').map(reserved),
      ...'@=!?'.split('').flatMap(toAny),
    )
    const count = fc.oneof(fc.nat(9), fc.constantFrom(Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER - 1))
    const forged = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c'), name, count), { minLength: 1, maxLength: 20 })
    fc.assert(
      fc.property(forged, (counts) => {
        const all = shops('abc')
        const liar = copies(Stock, 'z')[0] as Copy
        for (const [row, what, amount] of counts) liar.state.raise(row, what, amount)
        for (const shop of all) shop.receive(liar.encode())
        for (const shop of all) shop.value.take(3)
        settle(all)
        for (const shop of all) expect(shop.value.available).toBeGreaterThanOrEqual(0)
      }),
    )
  })
})

function reserved(sign: string): string {
  return `${RESERVED}${sign}`
}

function toAny(sign: string): string[] {
  return ['a', 'b', 'c'].map((name) => reserved(sign) + name)
}
