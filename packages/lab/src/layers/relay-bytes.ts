import {
  ANNOUNCE_TAGS,
  type AnnounceMessage,
  BATCH_PROTOCOL,
  BATCH_TAGS,
  type BatchMessage,
  type Stem,
} from 'hearsay-extras/unstable'
import type { Message, Protocol } from 'hearsay/core'
import { compactBlockBytes, indexesBytes } from '../protocols/bip152/compact-block.ts'

/** The size of an entry in Bitcoin's inv and getdata messages: a type and a hash. */
const ID_BYTES = 36
const HASH_BYTES = 32
/** The size of Bitcoin's message envelope: network magic, command, length and checksum. */
export const ENVELOPE_BYTES = 24

/** Returns the size of a relay message in Bitcoin's wire format, including the envelope. */
export function relayBytes(message: Message, protocol: Protocol): number {
  const isBatch = protocol.id === BATCH_PROTOCOL.id
  return ENVELOPE_BYTES + (isBatch ? batchBytes(message as BatchMessage) : itemBytes(message as AnnounceMessage | Stem))
}

function itemBytes(message: AnnounceMessage | Stem): number {
  switch (message.tag) {
    case ANNOUNCE_TAGS.announce:
    case ANNOUNCE_TAGS.request:
    case ANNOUNCE_TAGS.notFound:
      return compactSize(message.ids.length) + ID_BYTES * message.ids.length
    case ANNOUNCE_TAGS.compare:
      return 4
    case ANNOUNCE_TAGS.sketch:
      return compactSize(message.sums.length) + message.sums.length
    case ANNOUNCE_TAGS.extend:
      return 0
    case ANNOUNCE_TAGS.settle:
      return 1 + compactSize(message.missing.length) + 4 * message.missing.length
    default:
      return message.body.length
  }
}

function batchBytes(message: BatchMessage): number {
  switch (message.tag) {
    case BATCH_TAGS.header:
      return message.header.length + 2
    case BATCH_TAGS.mode:
      return 9
    case BATCH_TAGS.compact:
      return compactBlockBytes(message)
    case BATCH_TAGS.batchRequest:
      return ID_BYTES + 1
    case BATCH_TAGS.itemsRequest:
      return HASH_BYTES + indexesBytes(message.indexes)
    case BATCH_TAGS.items:
      return HASH_BYTES + compactSize(message.items.length) + total(message.items)
    default:
      return message.header.length + compactSize(message.items.length) + total(message.items)
  }
}

function total(items: readonly Uint8Array[]): number {
  return items.reduce((sum, item) => sum + item.length, 0)
}

function compactSize(count: number): number {
  return count < 0xfd ? 1 : count <= 0xffff ? 3 : 5
}
