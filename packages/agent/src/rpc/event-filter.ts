import type { CoalescedEvent, NodeEvent } from 'hearsay'
import { FILTER_KINDS, MEMBER_EVENTS, parseTerm, selects } from '../serf-events.ts'

/** Serf's event names, by the node's event type. */
const NAMES: Partial<Record<NodeEvent['type'], string>> = { ...MEMBER_EVENTS, event: 'user', query: 'query' }

/** The events that a client has subscribed to. */
export interface EventFilter {
  readonly types: readonly NodeEvent['type'][]
  matches(event: CoalescedEvent): boolean
}

/** Returns the Serf name of a node event type, or undefined if Serf has no such event. */
export function serfEventName(type: NodeEvent['type']): string | undefined {
  return NAMES[type]
}

/**
 * Parses a filter such as `member-join,user:deploy`. An empty filter or `*` matches everything. Returns undefined if
 * the filter is invalid.
 */
export function eventFilter(text: string): EventFilter | undefined {
  const terms = (text || '*').split(',').map(parseTerm)
  if (!terms.every(({ kind }) => FILTER_KINDS.includes(kind))) return undefined
  const types = Object.keys(NAMES) as NodeEvent['type'][]
  return {
    types: types.filter((type) => terms.some(({ kind }) => kind === '*' || kind === NAMES[type])),
    matches(event) {
      const kind = NAMES[event.type]
      return kind !== undefined && selects(terms, kind, eventName(event))
    },
  }
}

function eventName(event: CoalescedEvent): string | undefined {
  if (event.type === 'event') return event.event.name
  return event.type === 'query' ? event.query.name : undefined
}
