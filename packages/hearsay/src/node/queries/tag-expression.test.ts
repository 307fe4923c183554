import { describe, expect, it } from 'vitest'
import type { TagFilter } from '../../protocols/membership/serf/messages.ts'
import { assertCheap, matchesExpression, matchesTags } from './tag-expression.ts'

describe('expressions for tags', () => {
  it('match anywhere, in the syntax of Go’s RE2', () => {
    const cases: [expression: string, text: string, isSo: boolean][] = [
      ['web', 'my-web-1', true],
      ['^web$', 'my-web-1', false],
      ['', '', true],
      ['(?i)WEB\\z', 'my-web', true],
      ['^\\pL+$', 'grüß', true],
      ['^.$', '😀', true],
      ['(?P<zone>[ab])-\\d+', 'a-17', true],
      ['^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$', '0123abcd-0000-4000-8000-0123456789ab', true],
    ]
    for (const [expression, text, isSo] of cases)
      expect([expression, matchesExpression(expression, text)]).toEqual([expression, isSo])
  })

  it('say what is wrong with them, what RE2 leaves out too', () => {
    for (const expression of ['(', 'a**', 'a(?=b)', '(a)\\1', 'a{1001}']) {
      expect(() => matchesExpression(expression, 'a')).toThrow(/error parsing regexp/)
    }
  })

  it('cannot keep a node busy: what backtracks for ever elsewhere is done in one pass', () => {
    const text = `${'a'.repeat(65_535)}b`
    for (const expression of ['(a+)+$', '(a|aa)+$', '(.*)(.*)(.*)(.*)x']) {
      expect(matchesExpression(expression, text)).toBe(false)
    }
  })

  it('are refused before they become large programs, one by one and together', () => {
    const large = ['(a?b?c?){1000}', 'a{1000}b{1000}', '((a{10}b){10}c){10}', '(a{2,}){900,}', 'a'.repeat(1001)]
    for (const expression of large) {
      expect(() => assertCheap([{ expression }])).toThrow('expressions may take 1000 steps in all: repeat less')
    }
    const wanted = (count: number): TagFilter[] => {
      return Array.from({ length: count }, () => ({ kind: 'tag', tag: 'a', expression: '' }))
    }
    expect([1000, 1001].map((count) => matchesTags({}, wanted(count)))).toEqual([true, false])
  })

  it('fit a tag that is not there as an empty text, and nothing if they cannot be read', () => {
    const fits = (expression: string, tag = 'role'): boolean =>
      matchesTags({ role: 'web' }, [{ kind: 'tag', tag, expression }])
    expect([fits('^web$'), fits('db'), fits('('), fits('^$', 'other'), fits('^$', 'constructor')]).toEqual([
      true,
      false,
      false,
      true,
      true,
    ])
  })
})
