import { text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import { coalesce } from '../../../../hearsay/src/node/coalesce.ts'
import type { CoalescedEvent } from '../../../../hearsay/src/node/coalescer.ts'
import type { Command } from '../command.ts'
import { eventFilter } from '../event-filter.ts'
import { eventRecord } from '../event-record.ts'

interface StreamRequest {
  Type: string
}

/** Events that may wait for one stream: as many as with Serf's agents. Beyond, the oldest give way. */
const MAX_WAITING = 512

/** Tells the client what happens from now on, merged as Serf's agent does it. */
export const stream: Command<StreamRequest> = {
  request: struct<StreamRequest>([['Type', text]]),
  run: ({ agent, streams, queries }, { Type }, seq) => {
    const filter = eventFilter(Type)
    if (filter === undefined) return { error: 'Invalid event filter' }
    if (streams.has(seq)) return { error: 'Stream with given sequence exists' }
    streams.assertRoom()
    const { types } = filter
    const events = (signal: AbortSignal): AsyncIterable<CoalescedEvent> =>
      coalesce(agent.node.events({ types, signal, limit: MAX_WAITING }))
    const toRecord = (happened: CoalescedEvent): Uint8Array | undefined => {
      if (happened.type === 'gap') streams.countLost(happened.missed)
      return filter.matches(happened) ? eventRecord(seq, happened, queries) : undefined
    }
    return { after: () => streams.follow(seq, events, toRecord) }
  },
}
