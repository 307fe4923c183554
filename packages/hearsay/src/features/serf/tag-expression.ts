import { errorMessage } from 'hearsay-common'
import type { TagFilter } from '../../membership/serf/messages.ts'
import { ExpressionBudget } from './expression-budget.ts'
import { compileExpression } from './re2.ts'

/**
 * Returns a function that tests whether a node's tags match every filter. A missing tag counts as empty.
 * @throws {Error} If an expression is invalid or too large. The function throws once the budget is used up.
 */
export function compileTagFilters(
  filters: readonly TagFilter[],
  budget: ExpressionBudget = new ExpressionBudget(),
): (tags: Readonly<Record<string, string>>) => boolean {
  const compiled = filters.map(({ tag, expression }) => {
    try {
      return { tag, matches: compileExpression(expression, budget) }
    } catch (cause) {
      if (cause instanceof RangeError) throw cause
      throw new SyntaxError(`tags.${tag}: "${expression}" is not a valid RE2 expression: ${errorMessage(cause)}`, {
        cause,
      })
    }
  })
  return (tags) => compiled.every(({ tag, matches }) => matches(Object.hasOwn(tags, tag) ? (tags[tag] as string) : ''))
}
