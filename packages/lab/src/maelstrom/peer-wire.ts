import * as v from 'valibot'
import {
  type Message,
  type Packet,
  PACKET,
  PLUMTREE_TAGS,
  type PlumtreeMessage,
  REPAIR_TAGS,
  type RepairMessage,
  STAR_TAGS,
  type StarMessage,
} from 'hearsay/protocols'

/** The maximum number of messages in one packet. */
export const MAX_PARTS = 256
/** The most items that the layers put into one message. */
const MAX_ANNOUNCED = 64
const MAX_STATES = 256
const MAX_RANGES = 64
const MAX_PUBLICATIONS = 256
const MAX_TOPIC_LENGTH = 128

const uint = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const topic = v.pipe(v.string(), v.maxLength(MAX_TOPIC_LENGTH))
const bytes = v.pipe(
  v.string(),
  v.regex(/^[A-Za-z0-9+/]*={0,2}$/, 'not base64'),
  v.transform((text) => new Uint8Array(Buffer.from(text, 'base64'))),
)
const announcement = { id: uint, hops: uint }

function boundedArray<T extends v.GenericSchema>(
  item: T,
  maxLength: number,
): v.GenericSchema<unknown, v.InferOutput<T>[]> {
  return v.pipe(v.array(item), v.maxLength(maxLength))
}

const single: v.GenericSchema<unknown, PlumtreeMessage | RepairMessage | StarMessage> = v.variant('tag', [
  v.object({ tag: v.literal(PLUMTREE_TAGS.gossip), ...announcement, payload: bytes }),
  v.object({ tag: v.literal(PLUMTREE_TAGS.ihave), messages: boundedArray(v.object(announcement), MAX_ANNOUNCED) }),
  v.object({ tag: v.literal(PLUMTREE_TAGS.graft), id: v.optional(uint) }),
  v.object({ tag: v.literal(PLUMTREE_TAGS.prune) }),
  v.object({
    tag: v.literal(REPAIR_TAGS.digest),
    logs: boundedArray(v.object({ topic, origin: uint, through: uint, highest: uint, floor: uint }), MAX_STATES),
    isAnswer: v.boolean(),
    hasMore: v.boolean(),
  }),
  v.object({
    tag: v.literal(REPAIR_TAGS.request),
    ranges: boundedArray(v.object({ origin: uint, first: uint, last: uint }), MAX_RANGES),
  }),
  v.object({ tag: v.literal(REPAIR_TAGS.publications), publications: boundedArray(bytes, MAX_PUBLICATIONS) }),
  v.object({ tag: v.literal(STAR_TAGS.request), isHub: v.boolean() }),
  v.object({ tag: v.literal(STAR_TAGS.response) }),
  v.object({ tag: v.literal(STAR_TAGS.detach) }),
])
const packetOfSingles: v.GenericSchema<unknown, Packet> = v.object({
  tag: v.literal(PACKET),
  parts: boundedArray(single, MAX_PARTS),
  allowsChecksum: v.boolean(),
})
const message = v.union([single, packetOfSingles])

/** Serializes a protocol message as JSON, with bytes in base64. */
export function writePeerMessage(sent: Message): string {
  return JSON.stringify(sent, (_key, value: unknown) =>
    value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value,
  )
}

/** Validates parsed JSON as a protocol message. Returns `undefined` if it is malformed or exceeds a layer's limits. */
export function readPeerMessage(json: unknown): Message | undefined {
  const read = v.safeParse(message, json)
  return read.success ? read.output : undefined
}
