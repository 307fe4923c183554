import { optional, PEER, record, UINT } from '../../../../core/fields.ts'
import type { Protocol } from '../../../../core/protocol.ts'
import type { TracedEvent } from './events.ts'
import { TRACE_TAGS, type TraceMessage } from './messages.ts'

const ARRIVAL = record({ agoUs: UINT, from: PEER, duplicates: UINT, hops: optional(UINT) })

/** The wire protocol of `Tracer`. */
export const TRACE_PROTOCOL: Protocol<TraceMessage, TracedEvent> = {
  name: 'trace',
  id: 6,
  version: 1,
  tags: TRACE_TAGS,
  codecs: {
    [TRACE_TAGS.request]: record({ number: UINT, origin: UINT, sequence: UINT }),
    [TRACE_TAGS.response]: record({ number: UINT, arrival: optional(ARRIVAL) }),
  },
  trafficClass: () => 'control',
}
