import { describe, expect, it } from 'vitest'
import { parseBoolean, parseDuration, parseJson, parseSecret, splitList, withoutComments } from './parse.ts'

describe('parseDuration', () => {
  it('reads units, sums of units and bare numbers', () => {
    const texts = ['500ms', '1.1s', '1m30s', '1m 30s', '2 s', ' 1h\r', '250', '-1s', '0']
    expect(texts.map((text) => parseDuration(text, 'ms'))).toEqual([
      500, 1100, 90_000, 90_000, 2000, 3_600_000, 250, -1000, 0,
    ])
    expect(['1m30s', '500ms', '7'].map((text) => parseDuration(text, 's'))).toEqual([90, 0.5, 7])
  })

  it.each(['', ' ', 's', '1m30', '1,5s', '1 500ms', '5M', '1d', 'Infinity'])('rejects "%s"', (text) => {
    expect(parseDuration(text, 'ms')).toBeUndefined()
  })
})

it('parses booleans in any case', () => {
  expect(['True', 'YES', 'on', '1\r'].map(parseBoolean)).toEqual([true, true, true, true])
  expect(['False', 'No', 'OFF', '0'].map(parseBoolean)).toEqual([false, false, false, false])
  expect(['', 'maybe', '2'].map(parseBoolean)).toEqual([undefined, undefined, undefined])
})

it('splits a list at commas and whitespace, and removes quotes', () => {
  for (const text of ['a,b', 'a b', ' a, b,\r\n', '"a,b"', `"a", 'b'`, '"a" "b"'])
    expect(splitList(text)).toEqual(['a', 'b'])
  expect(splitList('role=web server, zone=a', ',')).toEqual(['role=web server', 'zone=a'])
})

it('removes comments, but not a # in a value', () => {
  expect(withoutComments('# title\r\n\r\n a#b # note\r\n')).toBe('a#b')
  expect(['# admin\r\na#b\r\n# old\r\n', '#ab\n', 'a # b'].map(parseSecret)).toEqual(['a#b', '#ab', 'a # b'])
})

it('parses JSON of up to 64 levels, and does not count brackets in strings', () => {
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth)
  expect(JSON.stringify(parseJson(nested(64)))).toBe(nested(64))
  expect(() => parseJson(nested(65))).toThrow('nested more than 64 levels deep')
  expect(parseJson(JSON.stringify([`"${nested(99)}\\`]))).toEqual([`"${nested(99)}\\`])
})
