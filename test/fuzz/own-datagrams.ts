import fc from 'fast-check'
import { PacketCodec } from '../../packages/hearsay/src/codec/index.ts'
import { type Message, packet } from '../../packages/hearsay/src/core/index.ts'
import { SWIM_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import type { Nack } from '../../packages/hearsay/src/protocols/membership/swim/messages.ts'
import { optionsWith, nativeDatagrams as ownMessages } from '../support/arbitrary-messages.ts'

/** Enough to include every message type several times. */
const COUNT = 300

/** Returns hearsay-only datagrams, which no recording contains, both alone and in a compound. */
export function ownDatagrams(): Uint8Array[] {
  const codec = new PacketCodec(optionsWith())
  const messages: Message[] = fc.sample(ownMessages, { numRuns: COUNT, seed: 1 })
  const nack: Nack = { tag: SWIM_TAGS.nack, sequence: 7 }
  return [...messages, packet([nack, ...messages.slice(0, 9)])].map((message) => codec.encode(message))
}
