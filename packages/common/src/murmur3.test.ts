import { expect, it } from 'vitest'
import { murmur3 } from './murmur3.ts'

/** The expected values come from the reference implementation, through the Python package mmh3. */
it.each([
  [0, '0000000000000000'],
  [1, '3c892a1a6bb55d82'],
  [4, '70ef21d08e0afabf'],
  [7, '3f3efbfe4e68f70c'],
  [13, '29daedcb2c887c10'],
  [16, '73203aaa4518c4a8'],
  [31, '16a41f66c469e564'],
  [135, 'b4f2450d998ece55'],
])('hashes %i bytes like the reference implementation', (length, expected) => {
  const words = new Int32Array(2)
  murmur3(
    Uint8Array.from({ length: 200 }, (_, i) => i * 37 + 11),
    length,
    words,
  )
  const digest = Buffer.alloc(8)
  for (const [i, word] of words.entries()) digest.writeInt32LE(word, 4 * i)
  expect(digest.toString('hex')).toBe(expected)
})
