import { describe, expect, it } from 'vitest'
import { PostMemory } from './post-memory.ts'

describe('memory of posts', () => {
  it('gives back what was written, while pieces are written again and again', () => {
    const memory = new PostMemory()
    const [posts, kept] = [2000, 100]
    const places: [piece: number, start: number][] = []
    const bytesOf = (i: number): Uint8Array => new Uint8Array(500 + i).fill(i)
    for (let i = 0; i < posts; i++) {
      const start = memory.add(bytesOf(i))
      places.push([memory.latest, start])
      const first = Math.max(0, i - kept)
      const [piece, at] = places[first] as [number, number]
      memory.letGoBefore(piece)
      expect(memory.copy(piece, at, at + 500 + first)).toEqual(bytesOf(first))
    }
  })

  it('gives copies, which stay as they are', () => {
    const memory = new PostMemory()
    const start = memory.add(Uint8Array.of(1, 2, 3))
    const copy = memory.copy(memory.latest, start, start + 3)
    memory.clear()
    for (let i = 0; i < 10; i++) memory.add(new Uint8Array(60_000).fill(9))
    expect(copy).toEqual(Uint8Array.of(1, 2, 3))
  })

  it('takes what is larger than a piece', () => {
    const memory = new PostMemory()
    const large = new Uint8Array(200_000).fill(5)
    const start = memory.add(large)
    expect(memory.copy(memory.latest, start, start + large.length)).toEqual(large)
  })
})
