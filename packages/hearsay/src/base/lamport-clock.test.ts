import { describe, expect, it } from 'vitest'
import { LamportClock, MAX_WITNESSED_TIME } from './lamport-clock.ts'

describe('LamportClock', () => {
  it('advances past every time it witnesses', () => {
    const clock = new LamportClock()
    clock.witness(7)
    clock.witness(3)
    expect(clock.tick()).toBe(8)
    expect(clock.time).toBe(9)
  })

  it('ignores times so high that no later time could be sent', () => {
    const clock = new LamportClock()
    clock.witness(Number.MAX_SAFE_INTEGER)
    expect(clock.time).toBe(1)
    clock.witness(MAX_WITNESSED_TIME)
    const first = clock.tick()
    expect(clock.tick()).toBe(first + 1)
    expect(clock.time).toBeLessThan(Number.MAX_SAFE_INTEGER)
  })
})
