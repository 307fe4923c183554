import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { MAX_AHEAD, PublisherLog } from './publisher-log.ts'

function logOf(...sequences: number[]): PublisherLog {
  const log = new PublisherLog(1, 7, 0, 0)
  for (const sequence of sequences) log.add(sequence, sequence)
  return log
}

describe('PublisherLog', () => {
  it('tracks received and missing sequence numbers in any arrival order', () => {
    fc.assert(
      fc.property(fc.uniqueArray(fc.integer({ min: 1, max: 30 })), (sequences) => {
        const log = logOf(...sequences)
        const highest = Math.max(0, ...sequences)
        const missing = Array.from({ length: highest }, (_, i) => i + 1).filter((n) => !sequences.includes(n))
        const reported = log
          .holes(99)
          .flatMap(({ first, last }) => Array.from({ length: last - first + 1 }, (_, i) => first + i))
        expect(reported).toEqual(missing)
        expect(log.through).toBe((missing[0] ?? highest + 1) - 1)
        expect(log.hasHoles).toBe(missing.length > 0)
        for (const sequence of sequences) expect(log.has(sequence)).toBe(true)
        for (const sequence of missing) expect(log.has(sequence)).toBe(false)
        expect(log.state()).toMatchObject({ through: log.through, highest })
      }),
    )
  })

  it('skips only the first hole, or all holes before a given number', () => {
    const log = logOf(1, 3, 4, 7)
    expect(log.skipHoles(50)).toEqual([{ first: 2, last: 2 }])
    expect([log.through, log.holeSince]).toEqual([4, 50])
    log.note(20, 60)
    expect(log.skipHoles(70, 10)).toEqual([
      { first: 5, last: 6 },
      { first: 8, last: 9 },
    ])
    expect([log.through, log.holes(9)]).toEqual([9, [{ first: 10, last: 20 }]])
  })

  it('tracks when its first hole opened', () => {
    const log = logOf(1)
    log.add(3, 100)
    expect(log.holeSince).toBe(100)
    log.add(5, 200)
    expect(log.holeSince).toBe(100)
    log.add(2, 300) // 4 is now the first hole
    expect(log.holeSince).toBe(300)
  })

  it('accepts, once, a publication that was in flight when the log was created', () => {
    const log = new PublisherLog(1, 7, 5, 0)
    expect([log.has(4), log.acceptEarly(4), log.acceptEarly(4), log.acceptEarly(6)]).toEqual([true, true, false, false])
    log.add(4, 0)
    expect([log.through, log.hasHoles, log.state().highest]).toEqual([5, false, 5])
  })

  it('bounds the window of missing numbers, however high a number a peer reports', () => {
    const log = logOf(1)
    log.note(MAX_AHEAD + 1, 0)
    expect(log.tooFarBehind).toBeUndefined()
    log.note(2 ** 50, 0)
    expect(log.tooFarBehind).toBe(2 ** 50 - MAX_AHEAD + 1)
    expect(log.skipHoles(0, log.tooFarBehind)).toEqual([{ first: 2, last: 2 ** 50 - MAX_AHEAD }])
    expect(log.tooFarBehind).toBeUndefined()
  })
})
