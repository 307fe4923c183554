import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { Shaper } from './shaper.ts'

const [A, B, C] = [1, 2, 3] as [PeerId, PeerId, PeerId]

describe('the message that shapes the tree', () => {
  it('is the one of the least rank, of those that come within a time', () => {
    const shaper = new Shaper(200)
    expect([shaper.add(50, 5, A, 0), shaper.add(70, 7, B, 10), shaper.add(30, 3, C, 100)]).toEqual([true, false, true])
    expect([shaper.id, shaper.from, shaper.remainingMs(150)]).toEqual([3, C, 150])
    shaper.repeat(50, B)
    shaper.repeat(30, A)
    expect([shaper.settle(), shaper.settle()]).toEqual([[A], []])
    expect(shaper.add(80, 8, A, 400)).toBe(true)
  })
})
