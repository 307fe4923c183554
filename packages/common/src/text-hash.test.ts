import { expect, it } from 'vitest'
import { hashText } from './text-hash.ts'

it('hashText matches the published FNV-1a values', () => {
  const hashes = ['', 'a', 'foobar'].map((text) => hashText(text) >>> 0)
  expect(hashes).toEqual([0x811c9dc5, 0xe40c292c, 0xbf9cf968])
})
