import { describe, expect, it } from 'vitest'
import { RecentRing } from './recent-ring.ts'

const MEBIBYTE = 1 << 20

interface Item {
  readonly id: number
  readonly bytes: number
}

function ringOf(size: number): RecentRing<Item> {
  return new RecentRing(
    size,
    (a, b) => a.id === b.id,
    ({ bytes }) => bytes,
  )
}

describe('RecentRing', () => {
  it('admits each item once and rejects items older than the ring', () => {
    const ring = ringOf(4)
    expect(ring.admit(1, { id: 1, bytes: 1 }, 2)).toBe('new')
    expect(ring.admit(1, { id: 1, bytes: 1 }, 2)).toBe('duplicate')
    expect(ring.admit(1, { id: 2, bytes: 1 }, 2)).toBe('new')
    expect(ring.admit(9, { id: 3, bytes: 1 }, 10)).toBe('new')
    expect(ring.admit(1, { id: 4, bytes: 1 }, 10)).toBe('ERR_TOO_OLD')
  })

  it('holds at most 8 MiB until later times free space', () => {
    const ring = ringOf(4)
    let clock = 0
    const admit = (ltime: number, id: number): boolean => {
      clock = Math.max(clock, ltime + 1)
      return ring.admit(ltime, { id, bytes: MEBIBYTE }, clock) === 'new'
    }
    const admitted = Array.from({ length: 20 }, (_, id) => admit(1 + (id % 4), id)).filter(Boolean)
    expect(admitted).toHaveLength(8)
    expect(admit(4, 100)).toBe(false)
    expect(admit(5, 101)).toBe(true) // evicts the two items of time 1
    expect([admit(5, 102), admit(5, 103)]).toEqual([true, false])
  })

  it('evicts a flood for later times, and does not admit the evicted items again', () => {
    const ring = ringOf(512)
    for (let id = 0; id < 8; id++) ring.admit(1, { id, bytes: MEBIBYTE }, 2)
    expect([ring.admit(2, { id: 8, bytes: 1 }, 3), ring.admit(1, { id: 0, bytes: 1 }, 3)]).toEqual([
      'new',
      'ERR_TOO_OLD',
    ])
  })

  it('holds at most 1,024 items per time', () => {
    const ring = ringOf(4)
    const admitted = Array.from({ length: 2000 }, (_, id) => ring.admit(1, { id, bytes: 1 }, 2))
    expect(admitted.filter((admission) => admission === 'new')).toHaveLength(1024)
  })
})
