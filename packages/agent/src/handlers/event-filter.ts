import { nearest } from '../../../hearsay/src/base/nearest.ts'
import { HearsayError } from '../../../hearsay/src/node/errors.ts'
import { MEMBER_EVENTS, type Occurrence } from './occurrence.ts'

/** Whether a handler is for this. */
export type EventFilter = (occurrence: Occurrence) => boolean

const KINDS = [...Object.values(MEMBER_EVENTS), 'user', 'query', '*'] as const

/**
 * Reads a filter as Serf writes it: `member-join,member-failed`, `user:deploy`, `query`, `*`.
 * @throws HearsayError ERR_BAD_OPTION
 */
export function eventFilter(text: string): EventFilter {
  const filters = text.split(',').map((part) => filterOf(part.trim()))
  return (occurrence) => filters.some((matches) => matches(occurrence))
}

function filterOf(text: string): EventFilter {
  const [, kind = '', name = ''] = /^(user|query):(.*)$/s.exec(text) ?? [text, text]
  if (!KINDS.some((known) => known === kind)) {
    const advice = `did you mean "${nearest(kind, KINDS)}"? There are ${KINDS.join(', ')}, user:NAME and query:NAME`
    throw new HearsayError('ERR_BAD_OPTION', `"${text}" is no event for a handler; ${advice}`)
  }
  return (occurrence) => kind === '*' || (occurrence.event === kind && (name === '' || nameOf(occurrence) === name))
}

function nameOf(occurrence: Occurrence): string | undefined {
  if (occurrence.event === 'user') return occurrence.user.name
  return occurrence.event === 'query' ? occurrence.query.name : undefined
}
