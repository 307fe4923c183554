import type { CoalescedEvent, NodeEvent } from 'hearsay'

/** Maps Serf's event names to the node's event types. */
const TYPES = {
  'member-join': 'join',
  'member-leave': 'leave',
  'member-failed': 'fail',
  'member-update': 'update',
  'member-reap': 'reap',
  user: 'event',
  query: 'query',
} as const

/** An event name in Serf's protocol. */
export type SerfEventName = keyof typeof TYPES

const NAMES = Object.keys(TYPES) as SerfEventName[]

/** The events that a client has subscribed to. */
export interface EventFilter {
  readonly types: readonly NodeEvent['type'][]
  matches(event: CoalescedEvent): boolean
}

interface FilterTerm {
  readonly type: NodeEvent['type']
  /** Matches only user events or queries with this name. */
  readonly name: string | undefined
}

/** Returns the Serf name of a node event type, or undefined if Serf has no such event. */
export function serfEventName(type: NodeEvent['type']): SerfEventName | undefined {
  return NAMES.find((name) => TYPES[name] === type)
}

/**
 * Parses a filter such as `member-join,user:deploy`. An empty filter or `*` matches everything. Returns undefined if
 * the filter is invalid.
 */
export function eventFilter(text: string): EventFilter | undefined {
  const parts = (text === '' ? '*' : text).split(',').map(parse)
  if (parts.includes(undefined)) return undefined
  const terms = parts.flatMap((part) => part ?? [])
  return {
    types: [...new Set(terms.map(({ type }) => type))],
    matches: (event) =>
      terms.some(({ type, name }) => event.type === type && (name ?? eventName(event)) === eventName(event)),
  }
}

function parse(text: string): readonly FilterTerm[] | undefined {
  if (text === '*') return NAMES.map((name) => ({ type: TYPES[name], name: undefined }))
  const [, kind, named] = /^(user|query):(.*)$/su.exec(text) ?? []
  const known = NAMES.find((name) => name === (kind ?? text))
  return known && [{ type: TYPES[known], name: named || undefined }]
}

function eventName(event: CoalescedEvent): string | undefined {
  if (event.type === 'event') return event.event.name
  return event.type === 'query' ? event.query.name : undefined
}
