import type { CoalescedEvent } from 'hearsay'
import { encodeResponse, orNil } from './encode-response.ts'
import { MEMBER_RECORD, QUERY_RECORD, USER_RECORD } from './bodies.ts'
import { serfEventName } from './event-filter.ts'
import { memberBody } from './member-body.ts'
import type { PendingRpcQueries } from './pending-queries.ts'

/** Encodes an event as a stream record. Returns undefined for events that Serf does not have. */
export function eventRecord(seq: number, event: CoalescedEvent, queries: PendingRpcQueries): Uint8Array | undefined {
  const Event = serfEventName(event.type)
  if (Event === undefined) return undefined
  if (event.type === 'event') {
    const { name: Name, ltime: LTime, coalesce: Coalesce, payload } = event.event
    return encodeResponse(seq, '', USER_RECORD, { Event, LTime, Name, Payload: orNil(payload), Coalesce })
  }
  if (event.type === 'query') {
    const { query } = event
    const { name: Name, ltime: LTime, payload } = query
    return encodeResponse(seq, '', QUERY_RECORD, {
      Event,
      ID: queries.add(query),
      LTime,
      Name,
      Payload: orNil(payload),
    })
  }
  if (!('members' in event)) return undefined
  return encodeResponse(seq, '', MEMBER_RECORD, { Event, Members: event.members.map(memberBody) })
}
