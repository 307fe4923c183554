import type { QueryFilter, TagFilter } from './messages.ts'

/**
 * Whether this node's tags fit all of these filters; false too if one cannot be read, or if they would take long: whoever
 * can send may ask.
 */
export type TagMatcher = (wanted: readonly TagFilter[]) => boolean

/** Whether a query with these filters is for the node of this name. */
export function isFor(filters: readonly QueryFilter[], node: string, matchesTags: TagMatcher): boolean {
  const byTag: TagFilter[] = []
  for (const filter of filters) {
    if (filter.kind === 'tag') byTag.push(filter)
    else if (filter.kind === 'unknown' || !filter.nodes.includes(node)) return false
  }
  return byTag.length === 0 || matchesTags(byTag)
}
