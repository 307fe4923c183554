import type { TagFilter } from '../../membership/serf/messages.ts'
import { compileExpression } from './re2.ts'

/**
 * The maximum total cost of a query's tag filters. A filter's cost is the number of steps that its regular expression
 * takes per character of a tag. A typical expression costs about 100. The limit prevents an expression such as
 * `(a?b?c?){1000}` from blocking this node.
 */
const MAX_STEPS = 1000
const REPETITION = /(\)?)\{(\d+)(?:,(\d*))?\}/g

/** Returns whether a node's tags match every filter. Returns `false` for invalid or overly complex expressions. */
export function matchesTags(tags: Readonly<Record<string, string>>, filters: readonly TagFilter[]): boolean {
  try {
    assertWithinStepLimit(filters)
    return filters.every(({ tag, expression }) => {
      return compileExpression(expression)(Object.hasOwn(tags, tag) ? (tags[tag] as string) : '')
    })
  } catch {
    return false
  }
}

/**
 * Returns the filters' cost, in regular expression steps per character of a tag. Throws if the cost exceeds the limit.
 *
 * @example
 * assertWithinStepLimit([{ expression: '^web-' }])
 */
export function assertWithinStepLimit(filters: readonly Pick<TagFilter, 'expression'>[]): number {
  let steps = 0
  for (const { expression } of filters) {
    steps += estimateSteps(expression)
    if (steps > MAX_STEPS)
      throw new Error(`expressions are limited to ${MAX_STEPS} steps in total: use fewer repetitions`)
  }
  return steps
}

/** Returns an upper bound on the number of matching steps that an expression needs per character. */
function estimateSteps(expression: string): number {
  let [steps, factor] = [expression.length + 1, 1]
  if (steps > MAX_STEPS) return steps
  for (const [, group, min, max] of expression.matchAll(REPETITION)) {
    const count = Math.max(1, Number(max === undefined || max === '' ? min : max))
    if (group === '')
      steps += 2 * count // each optional copy compiles to a branch and a character
    else factor *= count
  }
  return steps * factor
}
