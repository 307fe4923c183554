import { VarintReader } from '../../../base/varint.ts'
import { type Addresses, BYTES, FLAG, HASH, list, record, UINT } from '../../../core/fields.ts'
import { type Protocol, readMessage, writeMessage } from '../../../core/protocol.ts'
import { WireError } from '../../../core/wire-error.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'
import { STORE_TAGS } from '../store/messages.ts'
import type { StoreMultiplexerEvent } from './events.ts'
import { type StoreMultiplexerMessage, STORES_TAGS } from './messages.ts'

/** The maximum number of records or requested ids in one message, matching the most that a store sends. */
const MAX_RECORDS = 4096
const RECORDS = list(BYTES, MAX_RECORDS)
const SENDER = { store: UINT, isCatchingUp: FLAG }

/** The wire protocol of `StoreMultiplexer`, which carries the messages of all its replicas. */
export const STORE_PROTOCOL: Protocol<StoreMultiplexerMessage, StoreMultiplexerEvent> = {
  name: 'store',
  id: 10,
  version: 1,
  tags: { ...STORE_TAGS, ...STORES_TAGS },
  codecs: {
    [STORE_TAGS.updates]: record({ ...SENDER, requestId: UINT, isDirect: FLAG, records: RECORDS }),
    [STORE_TAGS.writeAck]: record({ ...SENDER, requestId: UINT }),
    [STORE_TAGS.request]: record({ ...SENDER, requestId: UINT, syncedUntilMs: UINT, secret: UINT, body: BYTES }),
    [STORE_TAGS.response]: record({ ...SENDER, requestId: UINT, syncedUntilMs: UINT, body: BYTES }),
    [STORE_TAGS.want]: record({ ...SENDER, requestId: UINT, ids: list(HASH, MAX_RECORDS) }),
    [STORE_TAGS.batch]: record({ ...SENDER, requestId: UINT, records: RECORDS, number: UINT, isLast: FLAG }),
    [STORES_TAGS.closed]: record({ store: UINT }),
    [STORES_TAGS.part]: record({ id: UINT, size: UINT, at: UINT, bytes: BYTES }),
    [STORES_TAGS.more]: record({ id: UINT, at: UINT }),
  },
  trafficClass: ({ tag }) => (tag === STORE_TAGS.batch || tag === STORES_TAGS.part ? 'bulk' : 'messages'),
}

const NO_ADDRESSES: Addresses = { addressOf: noAddress, peerAt: noAddress }

function noAddress(): never {
  throw new Error('store messages contain no addresses')
}

/** Encodes a message that is sent in fragments. */
export function encodeMessage(message: StoreMultiplexerMessage): Uint8Array {
  const writer = new ByteWriter()
  writeMessage(writer, STORE_PROTOCOL, message, NO_ADDRESSES)
  return writer.toBytes()
}

/** Decodes a reassembled message. Returns `undefined` if it is malformed. */
export function decodeMessage(bytes: Uint8Array): StoreMultiplexerMessage | undefined {
  try {
    return readMessage(new VarintReader(bytes), STORE_PROTOCOL, NO_ADDRESSES)
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}
