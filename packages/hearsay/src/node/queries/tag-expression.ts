import { RE2JS } from 're2js'
import type { TagFilter } from '../../protocols/membership/serf/messages.ts'

/**
 * Steps that one character of a tag may cost for all filters of a query: expressions come from the network. RE2 takes
 * linear time, but repetitions are copies: `(a?b?c?){1000}` is a program of thousands of steps, while honest expressions
 * have a hundred. Measured, a thousand steps take some tens of milliseconds for the longest tag.
 */
const MAX_STEPS = 1000
const REPETITION = /(\)?)\{(\d+)(?:,(\d*))?\}/g

/** Whether expressions match in a node's tags; not if one cannot be read, or if they repeat too much. */
export function matchesTags(tags: Readonly<Record<string, string>>, wanted: readonly TagFilter[]): boolean {
  try {
    assertCheap(wanted)
    return wanted.every(({ tag, expression }) => {
      return matchesExpression(expression, Object.hasOwn(tags, tag) ? (tags[tag] as string) : '')
    })
  } catch {
    return false
  }
}

/** Whether an expression matches somewhere in a text. @throws Error that says what is wrong with the expression */
export function matchesExpression(expression: string, text: string): boolean {
  return expressionOf(expression)(text)
}

/** The same for many texts. @throws Error */
export function expressionOf(expression: string): (text: string) => boolean {
  const compiled = RE2JS.compile(expression)
  return (text) => compiled.test(text)
}

/** @throws Error if filters would keep a node busy */
export function assertCheap(wanted: readonly Pick<TagFilter, 'expression'>[]): void {
  let steps = 0
  for (const { expression } of wanted) {
    steps += stepsOf(expression)
    if (steps > MAX_STEPS) throw new Error(`expressions may take ${MAX_STEPS} steps in all: repeat less`)
  }
}

/** At least the size of the program: what is repeated counts as often, a group with all that is in it. */
function stepsOf(expression: string): number {
  let [steps, factor] = [expression.length + 1, 1]
  if (steps > MAX_STEPS) return steps
  for (const [, group, least, most] of expression.matchAll(REPETITION)) {
    const count = Math.max(1, Number(most === undefined || most === '' ? least : most))
    if (group === '')
      steps += 2 * count // each copy that may be left out is a choice and a character
    else factor *= count
  }
  return steps * factor
}
