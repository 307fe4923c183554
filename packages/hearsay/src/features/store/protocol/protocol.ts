import { BYTES, FLAG, list, optional, PEER, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { MAX_ITEMS, STORE_TAGS } from './replica/messages.ts'
import { MAX_MERGED_BYTES } from './replica/options.ts'
import type { StoreMultiplexerEvent } from './events.ts'
import { MAX_LISTED_PEERS, type StoreMultiplexerMessage, STORES_TAGS } from './messages.ts'

const HEADER = { store: UINT, status: UINT }
const EXCHANGE = { ...HEADER, requestId: UINT }
const RANGE = { from: TEXT, to: TEXT }
const RECORDS = list(BYTES, MAX_ITEMS.records)
const IDS = list(UINT, MAX_ITEMS.ids)

/** The wire protocol of `StoreMultiplexer`. It carries the messages of all the multiplexer's replicas. */
export const STORE_PROTOCOL: Protocol<StoreMultiplexerMessage, StoreMultiplexerEvent> = {
  name: 'store',
  id: 10,
  version: 1,
  tags: { ...STORE_TAGS, ...STORES_TAGS },
  codecs: {
    [STORE_TAGS.push]: record({ ...EXCHANGE, forwarding: UINT, records: RECORDS }),
    [STORE_TAGS.pushAck]: record({ ...EXCHANGE, isStored: FLAG }),
    [STORE_TAGS.summarize]: record({ ...EXCHANGE, ranges: list(record(RANGE), MAX_ITEMS.ranges), wantsHistory: FLAG }),
    [STORE_TAGS.summary]: record({
      ...EXCHANGE,
      fingerprints: list(record({ count: UINT, sum: UINT }), MAX_ITEMS.ranges),
      history: optional(record({ settled: BYTES, recent: BYTES, wallMs: UINT, partialUntilMs: UINT })),
    }),
    [STORE_TAGS.fetch]: record({ ...EXCHANGE, ranges: list(record({ ...RANGE, ids: IDS }), MAX_ITEMS.ranges) }),
    [STORE_TAGS.page]: record({ ...EXCHANGE, records: RECORDS, missingIds: IDS, endKey: TEXT }),
    [STORE_TAGS.pull]: record(EXCHANGE),
    [STORE_TAGS.pulled]: record({ ...EXCHANGE, isStored: FLAG }),
    [STORE_TAGS.obsolete]: record({ ...HEADER, keys: list(record({ key: TEXT, id: UINT }), MAX_ITEMS.records) }),
    [STORE_TAGS.unavailable]: record(EXCHANGE),
    [STORES_TAGS.hello]: record({
      ...HEADER,
      wantsReply: FLAG,
      settings: list(TEXT, 16),
      peers: list(PEER, MAX_LISTED_PEERS),
    }),
    [STORES_TAGS.closed]: record({ store: UINT }),
  },
  /** The maximum message size. It leaves room for a page that ends with a record of the maximum size. */
  maxMessageBytes: MAX_MERGED_BYTES + 1_048_576,
  trafficClass: ({ tag }) => (tag === STORE_TAGS.page ? 'bulk' : 'messages'),
  queueKey: ({ store }) => store,
}
