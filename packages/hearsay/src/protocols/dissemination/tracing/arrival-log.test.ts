import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { ArrivalLog, MAX_ARRIVALS } from './arrival-log.ts'

const PEER = 7 as PeerId

/** Returns a log of `count` publications, one per millisecond. Publication n arrived in broadcast n. */
function arrivals(count: number): ArrivalLog {
  const arrived = new ArrivalLog()
  for (let i = 1; i <= count; i++) arrived.add({ origin: 1, sequence: i }, i, PEER, 2, i)
  return arrived
}

describe('ArrivalLog', () => {
  it('counts duplicates from broadcasts and from repair', () => {
    const arrived = arrivals(10)
    arrived.addDuplicateBroadcast(4)
    arrived.addDuplicateBroadcast(4)
    arrived.addDuplicateBroadcast(99)
    arrived.addDuplicatePublication({ origin: 1, sequence: 4 }, undefined)
    expect(arrived.find({ origin: 1, sequence: 4 })).toEqual({ at: 4, from: PEER, hops: 2, duplicates: 3 })
    expect(arrived.find({ origin: 1, sequence: 5 })?.duplicates).toBe(0)
    expect(arrived.find({ origin: 2, sequence: 4 })).toBeUndefined()
  })

  it('finds a repaired publication by broadcast id once the broadcast has arrived', () => {
    const arrived = arrivals(1)
    const publication = { origin: 1, sequence: 2 }
    arrived.add(publication, undefined, PEER, undefined, 5)
    arrived.addDuplicatePublication(publication, 50)
    arrived.addDuplicateBroadcast(50)
    expect(arrived.find(publication)).toEqual({ at: 5, from: PEER, hops: undefined, duplicates: 2 })
  })

  it('evicts the oldest entries when full', () => {
    const arrived = arrivals(MAX_ARRIVALS + 3)
    const isKnown = (sequence: number): boolean => arrived.find({ origin: 1, sequence }) !== undefined
    expect([3, 4, MAX_ARRIVALS + 3].map(isKnown)).toEqual([false, true, true])
  })
})
