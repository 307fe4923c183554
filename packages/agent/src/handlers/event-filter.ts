import { HearsayError } from 'hearsay'
import { didYouMean } from 'hearsay-common'
import { FILTER_KINDS, type FilterTerm, parseTerm, selects } from '../serf-events.ts'
import type { HandlerEvent } from './handler-event.ts'

/** Returns whether an event should be passed to a handler. */
export type EventFilter = (trigger: HandlerEvent) => boolean

/**
 * Parses a filter in Serf's syntax: `member-join,member-failed`, `user:deploy`, `query`, `*`.
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 */
export function eventFilter(text: string): EventFilter {
  const terms = text.split(',').map((part) => checkedTerm(part.trim()))
  return (trigger) => selects(terms, trigger.event, eventName(trigger))
}

function checkedTerm(text: string): FilterTerm {
  const term = parseTerm(text)
  if (FILTER_KINDS.includes(term.kind)) return term
  const advice = `${didYouMean(term.kind, FILTER_KINDS, '.')} Valid events: ${FILTER_KINDS.join(', ')}, user:NAME and query:NAME`
  throw new HearsayError('ERR_BAD_OPTION', `unknown handler event "${text}"${advice}`)
}

function eventName(trigger: HandlerEvent): string | undefined {
  if (trigger.event === 'user') return trigger.user.name
  return trigger.event === 'query' ? trigger.query.name : undefined
}
