import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Suspicion } from './suspicion.ts'

const names = fc.array(fc.constantFrom('accuser', 'self', 'a', 'b', 'c', 'd'), { maxLength: 20 })

describe('Suspicion', () => {
  it('counts each member except the accuser once, up to the expected confirmations', () => {
    fc.assert(
      fc.property(names, fc.nat(6), (senders, k) => {
        const suspicion = new Suspicion('accuser', 0, k, 1000, 6000)
        const expected = [...new Set(senders)].filter((from) => from !== 'accuser').slice(0, k)
        expect(senders.filter((from) => suspicion.confirm(from))).toEqual(expected)
        expect(suspicion.missing).toBe(k - expected.length)
      }),
    )
  })

  it('records two witnesses, and needs both unless there are no other members', () => {
    fc.assert(
      fc.property(names, fc.nat(1), (senders, others) => {
        const suspicion = new Suspicion('accuser', 0, 0, 1000, 6000)
        const expected = [...new Set(senders)].slice(0, 2)
        expect(senders.filter((from) => suspicion.addWitness(from))).toEqual(expected)
        expect(suspicion.isSettled).toBe(expected.length === 2)
        const isEnough = expected.length === 2 || others === 0
        expect(suspicion.isWitnessed('self', others)).toBe(expected.includes('self') && isEnough)
      }),
    )
  })
})
