import { coalesce, type CoalescedEvent } from 'hearsay'
import { struct, text } from 'hearsay-common/msgpack'
import type { RpcCommand } from '../command.ts'
import { eventFilter } from '../event-filter.ts'
import { eventRecord } from '../event-record.ts'

interface StreamRequest {
  Type: string
}

/**
 * The maximum number of events buffered per stream, as in Serf. When the buffer is full, the oldest events are dropped.
 */
const MAX_BUFFERED = 512

/** Streams events to the client. Bursts of events are coalesced, as in Serf. */
export const stream: RpcCommand<StreamRequest> = {
  request: struct<StreamRequest>([['Type', text]]),
  run: ({ agent, streams, queries }, { Type }, seq) => {
    const filter = eventFilter(Type)
    if (filter === undefined) return { error: 'Invalid event filter' }
    if (streams.has(seq)) return { error: 'Stream with given sequence exists' }
    streams.assertCapacity()
    const { types } = filter
    const events = (signal: AbortSignal): AsyncIterable<CoalescedEvent> =>
      coalesce(agent.node.events({ types, signal, limit: MAX_BUFFERED }))
    const toRecord = (event: CoalescedEvent): Uint8Array | undefined => {
      if (event.type === 'gap') streams.countLost(event.missed)
      return filter.matches(event) ? eventRecord(seq, event, queries) : undefined
    }
    return { after: () => streams.follow(seq, events, toRecord) }
  },
}
