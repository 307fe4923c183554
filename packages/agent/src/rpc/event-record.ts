import type { CoalescedEvent } from '../../../hearsay/src/node/coalescer.ts'
import { answerBytes, orNil } from './answer-bytes.ts'
import { MEMBER_RECORD, QUERY_RECORD, USER_RECORD } from './bodies.ts'
import { serfNameOf } from './event-filter.ts'
import { memberBody } from './member-body.ts'
import type { OpenQueries } from './open-queries.ts'

/** What a client is told of an event; undefined for what Serf's clients do not know. */
export function eventRecord(seq: number, happened: CoalescedEvent, queries: OpenQueries): Uint8Array | undefined {
  const Event = serfNameOf(happened.type)
  if (Event === undefined) return undefined
  if (happened.type === 'event') {
    const { name: Name, ltime: LTime, coalesce: Coalesce, payload } = happened.event
    return answerBytes(seq, '', USER_RECORD, { Event, LTime, Name, Payload: orNil(payload), Coalesce })
  }
  if (happened.type === 'query') {
    const { query } = happened
    const { name: Name, ltime: LTime, payload } = query
    return answerBytes(seq, '', QUERY_RECORD, { Event, ID: queries.add(query), LTime, Name, Payload: orNil(payload) })
  }
  if (!('members' in happened)) return undefined
  return answerBytes(seq, '', MEMBER_RECORD, { Event, Members: happened.members.map(memberBody) })
}
