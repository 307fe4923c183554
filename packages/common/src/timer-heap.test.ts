import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { TimerHeap } from './timer-heap.ts'

interface PendingTimer {
  readonly handle: number
  readonly at: number
}

/** Returns the timer that must fire next: the earliest, with ties broken by insertion order. */
function next(list: readonly PendingTimer[]): PendingTimer | undefined {
  return list.toSorted((a, b) => a.at - b.at || a.handle - b.handle)[0]
}

const command = fc.oneof(
  fc.record({ do: fc.constant('schedule' as const), at: fc.integer({ min: 0, max: 50 }) }),
  fc.record({ do: fc.constant('cancel' as const), handle: fc.integer({ min: 0, max: 60 }) }),
  fc.record({ do: fc.constant('pop' as const), limit: fc.integer({ min: 0, max: 60 }) }),
)

describe('TimerHeap', () => {
  it('behaves like a sorted list under any sequence of operations', () => {
    fc.assert(
      fc.property(fc.array(command, { maxLength: 200 }), (commands) => {
        const heap = new TimerHeap()
        let list: PendingTimer[] = []
        for (const step of commands) {
          if (step.do === 'schedule') list.push({ handle: heap.schedule(step.at, 1, 2), at: step.at })
          else {
            const due = next(list)
            const handle =
              step.do === 'cancel' ? step.handle : due !== undefined && due.at <= step.limit ? due.handle : 0
            const isPending = list.some((timer) => timer.handle === handle)
            if (step.do === 'cancel') expect(heap.cancel(handle)).toBe(isPending)
            else expect(heap.pop(step.limit)?.handle ?? 0).toBe(handle)
            list = list.filter((timer) => timer.handle !== handle)
          }
          expect([heap.size, heap.nextAt()]).toEqual([list.length, next(list)?.at ?? Number.POSITIVE_INFINITY])
        }
      }),
    )
  })

  it('returns the kind and key that were scheduled', () => {
    const heap = new TimerHeap()
    heap.schedule(1.5, 7, 2 ** 40)
    expect(heap.pop(1.4)).toBeUndefined()
    expect(heap.pop(1.5)).toMatchObject({ at: 1.5, kind: 7, key: 2 ** 40 })
  })
})
