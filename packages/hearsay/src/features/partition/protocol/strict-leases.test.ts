import { expect, it } from 'vitest'
import { Leases } from './leases.ts'
import { partitionOptions } from './options.ts'

it('lets only its holder shorten a lease in strict mode, and a false round does not block its renewal', () => {
  const holder = {
    instance: 1,
    isStrict: true,
    elapsed: () => 0,
    wallClock: () => 0,
    liveInstances: () => new Set([2]),
  }
  const leases = new Leases(holder, partitionOptions({ expected: 3 }))
  const remainingAfter = (round: number, remainingMs: number, isFromHolder: boolean): number | undefined => {
    leases.merge([{ instance: 2, round, remainingMs }], isFromHolder)
    return leases.records()[0]?.remainingMs
  }
  expect([remainingAfter(1, 2000, true), remainingAfter(2, 0, true)]).toEqual([2000, 0])
  expect([remainingAfter(3, 2000, true), remainingAfter(1000, 0, false)]).toEqual([2000, 2000])
  expect(remainingAfter(4, 2500, true)).toBe(2500)
})
