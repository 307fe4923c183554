import { describe, expect, it } from 'vitest'
import type { TagFilter } from '../../membership/serf/messages.ts'
import { compileExpression } from './re2.ts'
import { ExpressionBudget } from './expression-budget.ts'
import { compileTagFilters } from './tag-expression.ts'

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

  it('are rejected if they exceed the size limit, individually or combined', () => {
    const large = ['(a?b?c?){1000}', 'a{1000}b{1000}', '((a{10}b){10}c){10}', '(a{2,}){900,}', 'a'.repeat(1001)]
    for (const expression of large) {
      expect(() => compileExpression(expression)).toThrow('use fewer repetitions')
    }
    const filters = (count: number): TagFilter[] => {
      return Array.from({ length: count }, () => ({ kind: 'tag', tag: 'a', expression: '' }))
    }
    expect(compileTagFilters(filters(1000))({})).toBe(true)
    expect(() => compileTagFilters(filters(1001))).toThrow('limited to 1000 states in total')
  })

  it('share the steps of each second if they are gossiped, without starving cheap ones', () => {
    const budget = new ExpressionBudget()
    const receive = (expression: string, nowMs: number): boolean =>
      compileExpression(expression, budget.nextMessage(nowMs))('a'.repeat(500))
    expect(() => Array.from({ length: 20 }, () => receive('.{0,480}~', 0))).toThrow('too expensive')
    expect(() => receive('.{0,480}~', 999)).toThrow('too expensive')
    expect([receive('a$', 999), receive('.{0,480}~', 1000)]).toEqual([true, false])
  })

  it('treat a missing tag as empty', () => {
    const matches = (expression: string, tag = 'role'): boolean =>
      compileTagFilters([{ kind: 'tag', tag, expression }])({ role: 'web' })
    expect([matches('^web$'), matches('db'), matches('^$', 'other'), matches('^$', 'constructor')]).toEqual([
      true,
      false,
      true,
      true,
    ])
  })
})
