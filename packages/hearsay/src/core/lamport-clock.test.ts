import { describe, expect, it } from 'vitest'
import { LamportClock, MAX_TIME_STEP, maxLamportTime } from './lamport-clock.ts'

describe('LamportClock', () => {
  it('advances past every time it witnesses', () => {
    const clock = new LamportClock(() => 0)
    clock.witness(7)
    clock.witness(3)
    expect(clock.tick()).toBe(8)
    expect(clock.time).toBe(9)
  })

  it('ignores times so high that no later time could be sent', () => {
    const clock = new LamportClock(() => Number.MAX_VALUE)
    expect(clock.witness(Number.MAX_SAFE_INTEGER, true)).toBe('ERR_OUT_OF_RANGE')
    expect(clock.time).toBe(1)
    clock.witness(maxLamportTime(Number.MAX_VALUE), true)
    const first = clock.tick()
    expect(clock.tick()).toBe(first + 1)
    expect(clock.time).toBeLessThan(Number.MAX_SAFE_INTEGER)
  })

  it('advances by one step at most, unless the source may jump', () => {
    const clock = new LamportClock(() => 0)
    expect([clock.witness(MAX_TIME_STEP + 2), clock.time]).toEqual(['ERR_TOO_FAR_AHEAD', 1])
    expect([clock.witness(MAX_TIME_STEP + 1), clock.time]).toEqual([undefined, MAX_TIME_STEP + 2])
    expect([clock.witness(2 ** 45, true), clock.time]).toEqual([undefined, 2 ** 45 + 1])
  })

  it('accepts later times a millisecond after it was pushed to the ceiling', () => {
    let wallMs = 5
    const clock = new LamportClock(() => wallMs)
    clock.witness(maxLamportTime(wallMs), true)
    expect(clock.witness(clock.time)).toBe('ERR_OUT_OF_RANGE')
    wallMs++
    expect(clock.witness(clock.time + 900)).toBeUndefined()
  })
})
