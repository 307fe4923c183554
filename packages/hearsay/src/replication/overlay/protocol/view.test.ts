import fc from 'fast-check'
import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { View } from './view.ts'

const rng = new Rng(1)
const random = (): number => rng.next()

function viewOf(capacity: number, ...peers: number[]): View {
  const view = new View(capacity)
  for (const peer of peers) view.add(peer as PeerId)
  return view
}

describe('View', () => {
  it('holds distinct peers up to its capacity', () => {
    const view = viewOf(3, 1, 2)
    expect(view.add(1 as PeerId)).toBe(false)
    expect(view.add(3 as PeerId)).toBe(true)
    expect(view.isFull).toBe(true)
    expect(view.add(4 as PeerId)).toBe(false)
    expect(view.peers).toEqual([1, 2, 3])
    expect(view.remove(2 as PeerId)).toBe(true)
    expect(view.remove(2 as PeerId)).toBe(false)
    expect(view.peers).toEqual([1, 3])
  })

  it('rotates through its peers while peers are added and removed', () => {
    const view = viewOf(4, 1, 2, 3)
    expect([view.nextRoundRobin(), view.nextRoundRobin()]).toEqual([1, 2])
    view.remove(1 as PeerId)
    view.add(4 as PeerId)
    expect(Array.from({ length: 4 }, () => view.nextRoundRobin())).toEqual([3, 2, 4, 3])
    expect(viewOf(2).nextRoundRobin()).toBeUndefined()
  })

  it('picks uniformly among the peers that match the predicate', () => {
    const view = viewOf(10, 0, 1, 2, 3, 4, 5)
    const counts = new Map<number, number>()
    for (let i = 0; i < 3000; i++) {
      const peer = view.pick(random, (candidate) => candidate % 2 === 0) as number
      counts.set(peer, (counts.get(peer) ?? 0) + 1)
    }
    expect(new Set(counts.keys())).toEqual(new Set([0, 2, 4]))
    for (const times of counts.values()) expect(Math.abs(times - 1000)).toBeLessThan(150)
    expect(view.pick(random, () => false)).toBeUndefined()
  })

  it('samples distinct matching peers, up to the number available', () => {
    fc.assert(
      fc.property(fc.uniqueArray(fc.nat(100), { maxLength: 20 }), fc.nat(25), (peers, count) => {
        const predicate = (peer: PeerId): boolean => peer % 3 !== 0
        const sample = viewOf(20, ...peers).sample(count, random, predicate)
        const candidates = peers.filter((peer) => peer % 3 !== 0)
        expect(sample.length).toBe(Math.min(count, candidates.length))
        expect(new Set(sample).size).toBe(sample.length)
        expect(sample.every((peer) => candidates.includes(peer))).toBe(true)
      }),
    )
  })
})
