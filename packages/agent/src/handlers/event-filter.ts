import { HearsayError } from 'hearsay'
import { didYouMean } from 'hearsay-common'
import { MEMBER_EVENTS, type HandlerEvent } from './handler-event.ts'

/** Returns whether an event should be passed to a handler. */
export type EventFilter = (trigger: HandlerEvent) => boolean

const KINDS = [...Object.values(MEMBER_EVENTS), 'user', 'query', '*'] as const

/**
 * Parses a filter in Serf's syntax: `member-join,member-failed`, `user:deploy`, `query`, `*`.
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 */
export function eventFilter(text: string): EventFilter {
  const filters = text.split(',').map((part) => parseFilter(part.trim()))
  return (trigger) => filters.some((matches) => matches(trigger))
}

function parseFilter(text: string): EventFilter {
  const [, kind = '', name = ''] = /^(user|query):(.*)$/s.exec(text) ?? [text, text]
  if (!KINDS.some((known) => known === kind)) {
    const advice = `Valid events: ${KINDS.join(', ')}, user:NAME and query:NAME`
    throw new HearsayError('ERR_BAD_OPTION', `unknown handler event "${text}"${didYouMean(kind, KINDS, '.')} ${advice}`)
  }
  return (trigger) => kind === '*' || (trigger.event === kind && (name === '' || eventName(trigger) === name))
}

function eventName(trigger: HandlerEvent): string | undefined {
  if (trigger.event === 'user') return trigger.user.name
  return trigger.event === 'query' ? trigger.query.name : undefined
}
