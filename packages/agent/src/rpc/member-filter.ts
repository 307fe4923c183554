import { assertCheap, expressionOf } from '../../../hearsay/src/node/queries/tag-expression.ts'
import type { MemberBody } from './bodies.ts'

/** Expressions of RE2 for members; an empty one for status or name is none. */
export interface MemberFilter {
  Tags: ReadonlyMap<string, string>
  Status: string
  Name: string
}

/**
 * Whether a member is wanted. Serf puts `^` before an expression and `$` behind it and nothing round it, so that `a|b` is
 * "begins with a, or ends with b".
 * @throws Error for an expression that cannot be read
 */
export function memberFilter({ Tags, Status, Name }: MemberFilter): (member: MemberBody) => boolean {
  assertCheap([...Tags.values(), Status, Name].map((expression) => ({ expression })))
  const tags = [...Tags].map(([tag, expression]) => ({ tag, matches: anchored(expression) }))
  const [hasStatus, hasName] = [Status, Name].map((expression) =>
    expression === '' ? undefined : anchored(expression),
  )
  return (member) =>
    tags.every(({ tag, matches }) => matches(member.Tags.get(tag) ?? '')) &&
    hasStatus?.(member.Status) !== false &&
    hasName?.(member.Name) !== false
}

function anchored(expression: string): (text: string) => boolean {
  return expressionOf(`^${expression}$`)
}
