/** The frames inside a connection's records, and the flow-control constants. See docs/internals/wire.md. */
import type { Sink } from '../core/fields.ts'
import type { Message } from '../core/message.ts'
import { DEFAULT_MAX_MESSAGE_BYTES, type Envelope, type Protocol } from '../core/protocol.ts'

/** The first byte of each type of frame. */
export const FRAME = { packet: 0, data: 1, credit: 2, ping: 3, pong: 4, ack: 5 } as const

/** The maximum size of a record's contents: Noise's message limit minus the authentication tag. */
export const MAX_RECORD_BYTES: number = 65_535 - 16
/** The flow-control window of a queue. The queue starts no new message while this many bytes are in flight. */
export const WINDOW_BYTES: number = 512 * 1024
/**
 * The overhead added to each message's size, in bytes. With this overhead, a byte limit also limits the number of
 * messages.
 */
export const MESSAGE_COST = 256

/** The traffic classes by priority. */
export const CLASSES = { control: 0, messages: 1, bulk: 2 } as const
/**
 * The number of queues per protocol and traffic class. The number is prime, so that regularly spaced keys spread
 * evenly.
 */
const BUCKETS = 1021
/** The id of the queue for memberlist's packets. No protocol uses the id 0. */
export const PACKET_QUEUE = 0

/** An encoded message. One object is shared by all peers that the message is sent to. */
export interface Outgoing {
  readonly message: Message
  readonly queue: number
  /** The size of the encoded message. */
  readonly size: number
  /** The encoded message. If the message is an envelope, the bytes start with its size as a varint. */
  readonly bytes: Uint8Array
  /** The number of send queues that hold the message. */
  queues: number
}

/**
 * Returns the id of an envelope's send queue. The id depends on the protocol, the queue key and the traffic class.
 * @throws RangeError if the protocol returns an invalid key or class
 */
export function queueOf({ protocol, message }: Envelope): number {
  const key = protocol.queueKey === undefined ? 0 : protocol.queueKey(message)
  if (!Number.isFinite(key)) throw invalid(protocol, 'queueKey', 'a finite number', key)
  const name = protocol.trafficClass === undefined ? 'messages' : protocol.trafficClass(message)
  if (name !== 'messages' && name !== 'control' && name !== 'bulk')
    throw invalid(protocol, 'trafficClass', '"control", "messages" or "bulk"', name)
  return (protocol.id * BUCKETS + bucketOf(key)) * 4 + CLASSES[name]
}

function invalid({ name }: Protocol, method: string, expected: string, value: unknown): RangeError {
  return new RangeError(
    `${method}() of protocol "${name}" must return ${expected}, got ${typeof value} ${String(value)}`,
  )
}

function bucketOf(key: number): number {
  return Math.abs(Number.isInteger(key) ? key : Math.trunc(key * 2 ** 32)) % BUCKETS
}

/** Returns the id of a queue's protocol. */
export function protocolOf(queue: number): number {
  return Math.floor(queue / (4 * BUCKETS))
}

/** Returns a queue's traffic class, as a value of {@link CLASSES}. */
export function classOf(queue: number): number {
  return Math.min(queue % 4, CLASSES.bulk)
}

/** Returns whether messages whose `queueKey` is `key` can go into `queue`. */
export function hasQueueKey(queue: number, key: number): boolean {
  return Math.floor(queue / 4) % BUCKETS === bucketOf(key)
}

/** Returns a protocol's limit on the size of a message. */
export function maxMessageBytes(protocol: Protocol): number {
  return protocol.maxMessageBytes ?? DEFAULT_MAX_MESSAGE_BYTES
}

/** Returns a protocol's size limit per send queue, in bytes. A full queue drops new messages. */
export function maxQueueBytes(protocol: Protocol): number {
  return 8 * WINDOW_BYTES + 2 * maxMessageBytes(protocol)
}

/** Writes a queue id or an amount of credit as a varint. */
export function writeUint(sink: Sink, value: number): void {
  let rest = value
  for (; rest >= 0x80; rest >>>= 7) sink.byte((rest & 0x7f) | 0x80)
  sink.byte(rest)
}
