import type { NodeEvent } from '../../../hearsay/src/node/api.ts'
import type { CoalescedEvent } from '../../../hearsay/src/node/coalescer.ts'

/** A node's events by the names that Serf has for them. */
const TYPES = {
  'member-join': 'join',
  'member-leave': 'leave',
  'member-failed': 'fail',
  'member-update': 'update',
  'member-reap': 'reap',
  user: 'event',
  query: 'query',
} as const

/** Serf's name of an event. */
export type SerfEventName = keyof typeof TYPES

const NAMES = Object.keys(TYPES) as SerfEventName[]

/** Which events a client wants. */
export interface EventFilter {
  readonly types: readonly NodeEvent['type'][]
  matches(event: CoalescedEvent): boolean
}

/** One of the events that are wanted. */
interface Wanted {
  readonly type: NodeEvent['type']
  /** Only those of this name. */
  readonly name: string | undefined
}

/** Serf's name of a node's event; undefined for those that Serf does not have. */
export function serfNameOf(type: NodeEvent['type']): SerfEventName | undefined {
  return NAMES.find((name) => TYPES[name] === type)
}

/** Reads "member-join,user:deploy"; nothing and "*" are all. @returns undefined if it names what there is not */
export function eventFilter(text: string): EventFilter | undefined {
  const parts = (text === '' ? '*' : text).split(',').map(parse)
  if (parts.includes(undefined)) return undefined
  const wanted = parts.flatMap((part) => part ?? [])
  return {
    types: [...new Set(wanted.map(({ type }) => type))],
    matches: (event) =>
      wanted.some(({ type, name }) => event.type === type && (name ?? nameOf(event)) === nameOf(event)),
  }
}

function parse(text: string): readonly Wanted[] | undefined {
  if (text === '*') return NAMES.map((name) => ({ type: TYPES[name], name: undefined }))
  const [, kind, named] = /^(user|query):(.*)$/su.exec(text) ?? []
  const known = NAMES.find((name) => name === (kind ?? text))
  return known && [{ type: TYPES[known], name: named }]
}

function nameOf(event: CoalescedEvent): string | undefined {
  if (event.type === 'event') return event.event.name
  return event.type === 'query' ? event.query.name : undefined
}
