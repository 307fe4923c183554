import { describe, expect, it } from 'vitest'
import { BoundedMap } from './bounded-map.ts'

describe('BoundedMap', () => {
  it('evicts the oldest entry when full', () => {
    const map = new BoundedMap<string, number>(2)
    expect([map.set('a', 1), map.set('b', 2), map.set('c', 3)]).toEqual([undefined, undefined, 1])
    expect([...map.keys()]).toEqual(['b', 'c'])
    expect([map.has('a'), map.get('b'), map.size]).toEqual([false, 2, 2])
  })

  it('does not change the eviction order when a value is updated', () => {
    const map = new BoundedMap<string, number>(2)
    for (const [key, value] of [
      ['a', 1],
      ['b', 2],
      ['a', 3],
      ['c', 4],
    ] as const)
      map.set(key, value)
    expect([...map.values()]).toEqual([2, 4])
    expect([map.delete('b'), map.delete('b'), map.size]).toEqual([true, false, 1])
  })
})
