import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../core/env.ts'
import { ArrivalLog, MAX_ARRIVALS } from './arrival-log.ts'

const PEER = 7 as PeerId

/** Returns a log of `count` batches of one message, one per millisecond. */
function arrivals(count: number): ArrivalLog {
  const arrived = new ArrivalLog()
  for (let i = 1; i <= count; i++) arrived.add(1, { first: i, count: 1 }, { at: i, from: PEER, hops: 2 })
  return arrived
}

describe('ArrivalLog', () => {
  it('counts duplicates', () => {
    const arrived = arrivals(10)
    for (const sequence of [4, 4, 99, 4]) arrived.addDuplicate({ origin: 1, sequence })
    expect(arrived.find({ origin: 1, sequence: 4 })).toEqual({ at: 4, from: PEER, hops: 2, duplicates: 3 })
    expect(arrived.find({ origin: 1, sequence: 5 })?.duplicates).toBe(0)
    expect(arrived.find({ origin: 2, sequence: 4 })).toBeUndefined()
  })

  it('finds each message of a retransmitted batch', () => {
    const arrived = arrivals(1)
    arrived.add(1, { first: 2, count: 3 }, { at: 5, from: PEER, hops: undefined })
    const arrival = { at: 5, from: PEER, hops: undefined, duplicates: 0 }
    expect([2, 4, 5].map((sequence) => arrived.find({ origin: 1, sequence }))).toEqual([arrival, arrival, undefined])
  })

  it('keeps a forged hop count from turning negative, which no response could encode', () => {
    const arrived = arrivals(0)
    arrived.add(1, { first: 1, count: 1 }, { at: 5, from: PEER, hops: 2 ** 31 })
    expect(arrived.find({ origin: 1, sequence: 1 })?.hops).toBeGreaterThan(0)
  })

  it('evicts the oldest entries when full', () => {
    const arrived = arrivals(MAX_ARRIVALS + 3)
    const isKnown = (sequence: number): boolean => arrived.find({ origin: 1, sequence }) !== undefined
    expect([3, 4, MAX_ARRIVALS + 3].map(isKnown)).toEqual([false, true, true])
  })
})
