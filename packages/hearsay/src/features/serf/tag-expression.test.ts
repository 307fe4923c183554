import { describe, expect, it } from 'vitest'
import type { TagFilter } from '../../membership/serf/messages.ts'
import { compileExpression } from './re2.ts'
import { assertWithinStepLimit, matchesTags } from './tag-expression.ts'

describe('tag expressions', () => {
  it('match anywhere in the value, with RE2 syntax', () => {
    const cases: [expression: string, text: string, expected: boolean][] = [
      ['web', 'my-web-1', true],
      ['^web$', 'my-web-1', false],
      ['', '', true],
      ['(?i)WEB\\z', 'my-web', true],
      ['^\\pL+$', 'grüß', true],
      ['^.$', '😀', true],
      ['(?P<zone>[ab])-\\d+', 'a-17', true],
      ['^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$', '0123abcd-0000-4000-8000-0123456789ab', true],
    ]
    for (const [expression, text, expected] of cases)
      expect([expression, compileExpression(expression)(text)]).toEqual([expression, expected])
  })

  it('throw on invalid syntax and on features that RE2 omits', () => {
    for (const expression of ['(', 'a**', 'a(?=b)', '(a)\\1', 'a{1001}']) {
      expect(() => compileExpression(expression)('a')).toThrow(/error parsing regexp/)
    }
  })

  it('are not vulnerable to catastrophic backtracking', () => {
    const text = `${'a'.repeat(65_535)}b`
    for (const expression of ['(a+)+$', '(a|aa)+$', '(.*)(.*)(.*)(.*)x']) {
      expect(compileExpression(expression)(text)).toBe(false)
    }
  })

  it('are rejected if they exceed the step limit, individually or combined', () => {
    const large = ['(a?b?c?){1000}', 'a{1000}b{1000}', '((a{10}b){10}c){10}', '(a{2,}){900,}', 'a'.repeat(1001)]
    for (const expression of large) {
      expect(() => assertWithinStepLimit([{ expression }])).toThrow(
        'expressions are limited to 1000 steps in total: use fewer repetitions',
      )
    }
    const filters = (count: number): TagFilter[] => {
      return Array.from({ length: count }, () => ({ kind: 'tag', tag: 'a', expression: '' }))
    }
    expect([1000, 1001].map((count) => matchesTags({}, filters(count)))).toEqual([true, false])
  })

  it('treat a missing tag as empty, and never match if invalid', () => {
    const matches = (expression: string, tag = 'role'): boolean =>
      matchesTags({ role: 'web' }, [{ kind: 'tag', tag, expression }])
    expect([
      matches('^web$'),
      matches('db'),
      matches('('),
      matches('^$', 'other'),
      matches('^$', 'constructor'),
    ]).toEqual([true, false, false, true, true])
  })
})
