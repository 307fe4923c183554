import type { QueryFilter, TagFilter } from './messages.ts'

/**
 * Returns whether this node's tags match all filters. The function must return `false` if a filter is invalid or too
 * expensive to evaluate, because filters are untrusted network input.
 */
export type TagMatcher = (filters: readonly TagFilter[]) => boolean

/** Returns whether a node matches a query's filters. */
export function matchesFilters(filters: readonly QueryFilter[], node: string, matchesTags: TagMatcher): boolean {
  const byTag: TagFilter[] = []
  for (const filter of filters) {
    if (filter.kind === 'tag') byTag.push(filter)
    else if (filter.kind === 'unknown' || !filter.nodes.includes(node)) return false
  }
  return byTag.length === 0 || matchesTags(byTag)
}
