import { describe, expect, it } from 'vitest'
import { RowKeys } from './row-keys.ts'

describe('the keys of numbered rows', () => {
  const keys = new RowKeys('a/', 4)

  it('sort by their numbers, within their range', () => {
    const sorted = [keys.from, ...[0, 9, 10, 16, 0xffff].map((row) => keys.keyOf(row)), keys.to]
    expect(sorted.toSorted()).toEqual(sorted)
  })

  it('lead back to their numbers, unlike any other key', () => {
    expect(keys.rowOf(keys.keyOf(0xabc))).toBe(0xabc)
    for (const key of ['a/', 'a/abc', 'a/0ABC', 'b/0abc', 'a/0abc!', 'a/-001']) expect(keys.rowOf(key)).toBeUndefined()
  })

  it('are removed up to a row', () => {
    expect([...keys.removals(9, 11)]).toEqual([
      ['a/0009', undefined],
      ['a/000a', undefined],
    ])
  })
})
