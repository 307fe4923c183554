import { describe, expect, it } from 'vitest'
import { SeenUpdates } from '../../../../lab/src/sim/shared-member-table.ts'

describe('SeenUpdates', () => {
  it('remembers added updates', () => {
    const seen = new SeenUpdates()
    expect(seen.has(7)).toBe(false)
    seen.add(7)
    expect([seen.has(7), seen.has(8)]).toEqual([true, false])
  })

  it('slides its window forward and never reports older updates as seen', () => {
    const seen = new SeenUpdates()
    seen.add(1)
    expect(seen.has(1_000_000)).toBe(false)
    seen.add(1_000_000)
    seen.add(1)
    expect([seen.has(1_000_000), seen.has(1_000_001), seen.has(1)]).toEqual([true, false, false])
  })

  it('forgets everything on clear()', () => {
    const seen = new SeenUpdates()
    seen.add(3)
    seen.clear()
    expect(seen.has(3)).toBe(false)
  })
})
