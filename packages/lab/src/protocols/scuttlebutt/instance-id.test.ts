import { describe, expect, it } from 'vitest'
import { isInstanceId, nextInstanceId, instanceId, MAX_GENERATION } from './instance-id.ts'

const minRandom = (): number => 0
const maxRandom = (): number => 0xfffff

describe('an instance id', () => {
  it('is larger in a later generation, regardless of its random part', () => {
    expect(instanceId(3, minRandom)).toBeGreaterThan(instanceId(2, maxRandom))
    expect(nextInstanceId(instanceId(2, maxRandom), minRandom)).toBeGreaterThan(instanceId(2, maxRandom))
    expect(instanceId(2, maxRandom)).not.toBe(instanceId(2, minRandom))
  })

  it('is valid only if it is an integer that leaves room for a successor', () => {
    expect(isInstanceId(instanceId(MAX_GENERATION, maxRandom))).toBe(true)
    expect(isInstanceId(nextInstanceId(instanceId(MAX_GENERATION, maxRandom), minRandom))).toBe(false)
    expect([-1, 0.5, Number.NaN, Number.MAX_SAFE_INTEGER].map(isInstanceId)).toEqual([false, false, false, false])
  })
})
