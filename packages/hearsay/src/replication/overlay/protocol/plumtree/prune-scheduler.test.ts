import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../core/env.ts'
import { PruneScheduler } from './prune-scheduler.ts'

const [A, B, C] = [1, 2, 3] as [PeerId, PeerId, PeerId]

describe('PruneScheduler', () => {
  it('chooses the lowest-ranked message within the settle time', () => {
    const scheduler = new PruneScheduler(200)
    expect([scheduler.add(50, 5, A, 0), scheduler.add(70, 7, B, 10), scheduler.add(30, 3, C, 100)]).toEqual([
      true,
      false,
      true,
    ])
    expect([scheduler.id, scheduler.from, scheduler.remainingMs(150)]).toEqual([3, C, 150])
    scheduler.addDuplicate(50, B)
    scheduler.addDuplicate(30, A)
    expect([scheduler.settle(), scheduler.settle()]).toEqual([[A], []])
    expect(scheduler.add(80, 8, A, 400)).toBe(true)
  })
})
