/** Serf's names for the node's events, and its syntax for selecting them. Handlers and the RPC server share both. */

/** Serf's names for the node's member events. */
export const MEMBER_EVENTS = {
  join: 'member-join',
  leave: 'member-leave',
  fail: 'member-failed',
  update: 'member-update',
  reap: 'member-reap',
} as const

/** One of the comma-separated parts of a filter. */
export interface FilterTerm {
  /** One of {@link FILTER_KINDS}, if the term is valid. */
  readonly kind: string
  /** If it is not empty, the term selects only the user events or queries with this name. */
  readonly name: string
}

/** The kinds that a filter can select. */
export const FILTER_KINDS: readonly string[] = [...Object.values(MEMBER_EVENTS), 'user', 'query', '*']

/** Parses a term such as `member-join`, `user:deploy`, `query` or `*`. It does not check the kind. */
export function parseTerm(text: string): FilterTerm {
  const [, kind = text, name = ''] = /^(user|query):(.*)$/s.exec(text) ?? []
  return { kind, name }
}

/** Returns whether any term selects an event. Only user events and queries have a name. */
export function selects(terms: readonly FilterTerm[], kind: string, name?: string): boolean {
  return terms.some((term) => term.kind === '*' || (term.kind === kind && (term.name === '' || term.name === name)))
}
