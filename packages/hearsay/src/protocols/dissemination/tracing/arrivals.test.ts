import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { Arrivals, MAX_ARRIVALS } from './arrivals.ts'

const PEER = 7 as PeerId

/** As many posts, one a millisecond; broadcast n has brought post n. */
function arrivals(count: number): Arrivals {
  const arrived = new Arrivals()
  for (let i = 1; i <= count; i++) arrived.add({ origin: 1, sequence: i }, i, PEER, 2, i)
  return arrived
}

describe('arrivals', () => {
  it('are remembered with the copies that come later, whichever way', () => {
    const arrived = arrivals(10)
    arrived.addCopy(4)
    arrived.addCopy(4)
    arrived.addCopy(99)
    arrived.addAgain({ origin: 1, sequence: 4 }, undefined)
    expect(arrived.find({ origin: 1, sequence: 4 })).toEqual({ at: 4, from: PEER, hops: 2, duplicates: 3 })
    expect(arrived.find({ origin: 1, sequence: 5 })?.duplicates).toBe(0)
    expect(arrived.find({ origin: 2, sequence: 4 })).toBeUndefined()
  })

  it('know a repaired post by its broadcast too, once that has come', () => {
    const arrived = arrivals(1)
    const post = { origin: 1, sequence: 2 }
    arrived.add(post, undefined, PEER, undefined, 5)
    arrived.addAgain(post, 50)
    arrived.addCopy(50)
    expect(arrived.find(post)).toEqual({ at: 5, from: PEER, hops: undefined, duplicates: 2 })
  })

  it('are a bounded number: the oldest give way', () => {
    const arrived = arrivals(MAX_ARRIVALS + 3)
    const isKnown = (sequence: number): boolean => arrived.find({ origin: 1, sequence }) !== undefined
    expect([3, 4, MAX_ARRIVALS + 3].map(isKnown)).toEqual([false, true, true])
  })
})
