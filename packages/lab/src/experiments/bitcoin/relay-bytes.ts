import { compactBlockBytes, indexesBytes } from 'hearsay/internal'
import { type AnnounceMessage, type BatchMessage, type Message, RELAY_TAGS } from 'hearsay/protocols'

/** The size of an entry in Bitcoin's inv and getdata messages: a type and a hash. */
const ID_BYTES = 36
const HASH_BYTES = 32
/** The size of Bitcoin's message envelope: network magic, command, length and checksum. */
export const ENVELOPE_BYTES = 24

/**
 * Returns the size of a relay message in Bitcoin's wire format, including the envelope. Headers, items and bodies count
 * at their actual length. BIP330 messages carry no round number, because connections are reliable.
 */
export function relayBytes(message: Message): number {
  return ENVELOPE_BYTES + bodyBytes(message as AnnounceMessage | BatchMessage | StemMessage)
}

interface StemMessage extends Message {
  readonly tag: typeof RELAY_TAGS.stem
  readonly body: Uint8Array
}

function bodyBytes(message: AnnounceMessage | BatchMessage | StemMessage): number {
  switch (message.tag) {
    case RELAY_TAGS.announce:
    case RELAY_TAGS.request:
    case RELAY_TAGS.notFound:
      return compactSize(message.ids.length) + ID_BYTES * message.ids.length
    case RELAY_TAGS.compare:
      return 4
    case RELAY_TAGS.sketch:
      return compactSize(message.sums.length) + message.sums.length
    case RELAY_TAGS.extend:
      return 0
    case RELAY_TAGS.settle:
      return 1 + compactSize(message.missing.length) + 4 * message.missing.length
    case RELAY_TAGS.item:
    case RELAY_TAGS.stem:
      return message.body.length
    case RELAY_TAGS.header:
      return message.header.length + 2
    case RELAY_TAGS.mode:
      return 9
    case RELAY_TAGS.compact:
      return compactBlockBytes(message)
    case RELAY_TAGS.batchRequest:
      return ID_BYTES + 1
    case RELAY_TAGS.itemsRequest:
      return HASH_BYTES + indexesBytes(message.indexes)
    case RELAY_TAGS.items:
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
