import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  CHUNK_BYTES,
  chunkCount,
  decodeManifest,
  encodeManifest,
  HASH_BYTES,
  type Manifest,
  MAX_PAGES,
  PAGE_CHUNKS,
  partSize,
  partCount,
} from './manifest.ts'

function fakeManifest(size: number): Manifest {
  const pages = Math.ceil(Math.ceil(size / CHUNK_BYTES) / PAGE_CHUNKS)
  return { size, pages: new Uint8Array(pages * HASH_BYTES).fill(7) }
}

const MAX_SIZE = MAX_PAGES * PAGE_CHUNKS * CHUNK_BYTES

describe('manifest', () => {
  it('round-trips, and its parts add up to the payload size', () => {
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 300 * 1024 * 1024 }), (size) => {
        const manifest = fakeManifest(size)
        expect(decodeManifest(encodeManifest(manifest))).toEqual(manifest)
        const chunks = chunkCount(manifest)
        const sizes = Array.from({ length: partCount(manifest) }, (_, part) => partSize(manifest, part))
        const sum = (parts: number[]): number => parts.reduce((total, bytes) => total + bytes, 0)
        expect(sum(sizes.slice(0, chunks))).toBe(size)
        expect(sum(sizes.slice(chunks))).toBe(chunks * HASH_BYTES)
      }),
    )
  })

  it('has one page per 64 MiB, up to the number that fits in a message', () => {
    expect(encodeManifest(fakeManifest(MAX_SIZE)).length).toBeLessThan(60_000)
    expect(decodeManifest(encodeManifest(fakeManifest(MAX_SIZE)))?.size).toBe(MAX_SIZE)
    expect(decodeManifest(encodeManifest(fakeManifest(MAX_SIZE + 1)))).toBeUndefined()
    expect(decodeManifest(encodeManifest({ ...fakeManifest(1), size: PAGE_CHUNKS * CHUNK_BYTES + 1 }))).toBeUndefined()
    expect(decodeManifest(encodeManifest({ ...fakeManifest(1), size: 0 }))).toBeUndefined()
    expect(decodeManifest(encodeManifest(fakeManifest(0)))?.size).toBe(0)
  })

  it('rejects malformed bytes', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 80 }), (bytes) => {
        const manifest = decodeManifest(bytes)
        if (manifest !== undefined) expect(encodeManifest(manifest).length).toBeLessThanOrEqual(bytes.length)
      }),
    )
    const bytes = encodeManifest(fakeManifest(100))
    for (let length = 0; length < bytes.length; length++)
      expect(decodeManifest(bytes.subarray(0, length))).toBeUndefined()
  })
})
