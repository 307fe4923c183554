import fc from 'fast-check'
import { randomInt, Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { createReplicas, exchange } from '../../../../../../../test/support/replicas.ts'
import type { CounterTable } from './counter-table.ts'
import { DdSketch } from './dd-sketch.ts'
import { HyperLogLog } from './hyper-log-log.ts'
import type { CrdtReplica } from './replica.ts'
import type { TopKState } from './top-k-state.ts'
import { TopK } from './top-k.ts'

describe('HyperLogLog', () => {
  it('is exact for small counts', () => {
    const [sketch] = createReplicas(HyperLogLog, 'a')
    for (let n = 0; n <= 12; n++) {
      expect(sketch?.value.count).toBe(n)
      for (let times = 0; times < 2; times++) sketch?.value.add(`visitor ${n}`)
    }
  })

  it('stays within its standard error for large counts', () => {
    for (const size of [1000, 6000]) {
      const errors = Array.from({ length: 8 }, (_, trial) => {
        const [a, b] = createReplicas(HyperLogLog, 'ab')
        for (let i = 0; i < size; i++) (i % 3 === 0 ? a : b)?.value.add(trial * 1e6 + i)
        if (a !== undefined && b !== undefined) exchange([a, b])
        expect(a?.value.count).toBe(b?.value.count)
        return (a?.value.count ?? 0) / size - 1
      })
      const deviation = Math.sqrt(errors.reduce((sum, error) => sum + error * error, 0) / errors.length)
      expect(deviation).toBeLessThan(1.5 * 0.01625) // over eight normally distributed errors, with fixed inputs
    }
  })
})

describe('TopK', () => {
  it('keeps counts within their bounds and lists every frequent item', () => {
    const all = createReplicas(TopK, 'abc')
    const truth = new Map<string, number>()
    const rng = new Rng(1)
    const draw = (): number => rng.next()
    for (let i = 0; i < 9000; i++) {
      const item = `item ${Math.floor(3000 / (1 + randomInt(draw, 3000)))}-${randomInt(draw, 30)}`
      all[i % 3]?.value.add(item)
      truth.set(item, (truth.get(item) ?? 0) + 1)
    }
    exchange(all)
    const [{ value }] = all as [CrdtReplica<TopKState, TopK>]
    const found = value.top(Number.POSITIVE_INFINITY)
    for (const { item, count, error } of found) {
      const times = truth.get(item) as number
      expect(count).toBeGreaterThanOrEqual(times)
      expect(count - error).toBeLessThanOrEqual(times)
      expect(error).toBeLessThanOrEqual(9000 / 256)
    }
    const listed = new Set(found.map(({ item }) => item))
    const often = [...truth].filter(([, times]) => times > 9000 / 256).map(([item]) => item)
    expect(often.length).toBeGreaterThan(3)
    expect(often.filter((item) => !listed.has(item))).toEqual([])
    expect([value.top(2).length, found[0]?.count ?? 0]).toEqual([2, Math.max(...found.map(({ count }) => count))])
  })
})

describe('DdSketch', () => {
  it('estimates quantiles within 1% for any distribution', () => {
    const numbers = fc.double({ min: -1e300, max: 1e300, noNaN: true })
    fc.assert(
      fc.property(
        fc.array(numbers, { minLength: 1, maxLength: 60 }),
        fc.double({ min: 0, max: 1, noNaN: true }),
        (all, share) => {
          const [a, b] = createReplicas(DdSketch, 'ab') as [
            CrdtReplica<CounterTable, DdSketch>,
            CrdtReplica<CounterTable, DdSketch>,
          ]
          for (const [i, number] of all.entries()) (i % 2 === 0 ? a : b).value.add(number)
          exchange([a, b])
          const exact = [...all].sort((x, y) => x - y)[Math.floor(share * (all.length - 1))] as number
          const error = Math.abs(a.value.quantile(share) - exact)
          expect(error).toBeLessThanOrEqual(0.01000001 * Math.abs(exact) + 1e-300)
          expect(b.value.count).toBe(all.length)
        },
      ),
    )
  })

  it('returns NaN when empty and rejects invalid arguments', () => {
    const [{ value }] = createReplicas(DdSketch, 'a') as [CrdtReplica<CounterTable, DdSketch>]
    expect(value.quantile(0.5)).toBeNaN()
    for (const bad of [Number.NaN, Number.POSITIVE_INFINITY])
      expect(() => value.add(bad)).toThrow(expect.objectContaining({ code: 'ERR_BAD_OPTION' }))
    expect(() => value.quantile(50)).toThrow('DdSketch.fraction is 50')
  })
})
