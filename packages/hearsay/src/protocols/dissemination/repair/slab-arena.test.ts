import { describe, expect, it } from 'vitest'
import { SlabArena } from './slab-arena.ts'

describe('SlabArena', () => {
  it('returns the bytes that were written while slabs are reused', () => {
    const arena = new SlabArena()
    const [count, retained] = [2000, 100]
    const locations: [piece: number, start: number][] = []
    const bytesOf = (i: number): Uint8Array => new Uint8Array(500 + i).fill(i)
    for (let i = 0; i < count; i++) {
      const start = arena.add(bytesOf(i))
      locations.push([arena.latest, start])
      const first = Math.max(0, i - retained)
      const [slab, at] = locations[first] as [number, number]
      arena.releaseBefore(slab)
      expect(arena.copy(slab, at, at + 500 + first)).toEqual(bytesOf(first))
    }
  })

  it('returns copies that are unaffected by later writes', () => {
    const arena = new SlabArena()
    const start = arena.add(Uint8Array.of(1, 2, 3))
    const copy = arena.copy(arena.latest, start, start + 3)
    arena.clear()
    for (let i = 0; i < 10; i++) arena.add(new Uint8Array(60_000).fill(9))
    expect(copy).toEqual(Uint8Array.of(1, 2, 3))
  })

  it('stores a value larger than a slab', () => {
    const arena = new SlabArena()
    const large = new Uint8Array(200_000).fill(5)
    const start = arena.add(large)
    expect(arena.copy(arena.latest, start, start + large.length)).toEqual(large)
  })
})
