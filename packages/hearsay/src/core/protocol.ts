import { errorMessage, invalidOption, VarintReader, WireError } from 'hearsay-common'
import type { LayerEvent } from './event.ts'
import { type Addresses, type Field, type Sink, UINT } from './fields.ts'
import type { Message } from './message.ts'
import type { Signer } from './signatures.ts'

/** The lowest protocol id that applications may use. Lower ids are reserved for hearsay. */
export const FIRST_APPLICATION_PROTOCOL = 1000
const MAX_PROTOCOL_ID = 65_535
/** The default of {@link Protocol.maxMessageBytes}. */
export const DEFAULT_MAX_MESSAGE_BYTES = 131_072

/**
 * The priority of a message on a connection. `control` is sent before `messages`, and `messages` before `bulk`. Failure
 * detection traffic is sent before all three.
 */
export type TrafficClass = 'control' | 'messages' | 'bulk'

/** The codecs of a protocol, by message tag. Each codec encodes all fields of a message except the tag. */
export type Codecs<M extends Message> = { readonly [T in M['tag']]: Field<Omit<Tagged<M, T>, 'tag'>> }
/** Selects the type in the message union `M` that has the tag `T`. One message type may have several tags. */
export type Tagged<M extends Message, T> = M extends unknown ? (T extends M['tag'] ? M : never) : never

/**
 * Describes a wire protocol. Create a protocol with {@link defineProtocol}. `M` is the type of its messages, and `E` is
 * the type of the events that its layer emits. Two members use a protocol only if both have mounted it and their
 * version ranges overlap.
 */
export interface Protocol<M extends Message = Message, E extends LayerEvent = LayerEvent> {
  /** The name in statistics and warnings, such as `'plumtree'`. */
  readonly name: string
  /** The number that identifies the protocol on the wire. Applications use 1000 to 65535. */
  readonly id: number
  /** The protocol version that this code implements, from 1 to 255. Increase it when you add or change a message. */
  readonly version: number
  /** The oldest protocol version that this implementation still supports. Default: `version`. */
  readonly minVersion?: number
  /** The message tags (0 to 255) by name. They only have to be unique within this protocol. */
  readonly tags: Readonly<Record<string, M['tag']>>
  readonly codecs: Codecs<M>
  /** The largest encoded message that is sent or accepted, in bytes. Default: 131072. */
  readonly maxMessageBytes?: number
  /**
   * Returns the priority for sending a message over a connection. If the result is not a {@link TrafficClass}, `send`
   * throws a `RangeError`. Default: `'messages'`.
   */
  trafficClass?(message: M): TrafficClass
  /**
   * Returns whether a datagram tests the direct link to a member. Such datagrams are never relayed through other
   * members. Default: `false`.
   */
  testsLink?(message: M): boolean
  /**
   * Returns a key, such as the hash of a topic, that selects the message's send queue. Messages keep their order only
   * within a queue. The queues take turns and have separate flow control, so a busy queue does not delay the others.
   * Default: one queue per traffic class.
   *
   * The key must be a finite number, or `send` throws a `RangeError`. A protocol has 1021 queues per traffic class, so
   * different keys may share a queue.
   */
  queueKey?(message: M): number
  /**
   * Whether the protocol keeps exchanging messages with a quarantined member. If `false`, the protocol sees a
   * quarantined member as gone. Set this flag to `true` if members must agree on the member list, for example to form a
   * quorum. Default: `false`.
   */
  readonly bypassesQuarantine?: boolean
  /**
   * Whether visitors are hidden from this layer, and cannot mount it themselves. A visitor is a node that joins the
   * cluster only to inspect it. Set this flag if the layer's peers own data or vote. Default: `false`.
   */
  readonly excludesVisitors?: boolean
  /**
   * Checks that the sender named in a message is the real sender. Implement this method if a message contains its
   * sender's name. In strict mode, a message that fails the check never reaches the layer. It is dropped and counted as
   * `ERR_WRONG_SENDER`. Default: every message passes.
   */
  isFirstHand?(message: M, sender: Pick<Signer, 'name' | 'instance'>): boolean
  /** A placeholder that lets TypeScript infer the event type `E`. It is never set. */
  readonly events?: E
}

/**
 * Validates a protocol definition and returns it.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if the id, a version or a tag is out of range, or a tag has no codec.
 * @example
 * type Greeting = { readonly tag: 0; readonly text: string }
 * const greetings = defineProtocol<Greeting>({
 *   name: 'greetings',
 *   id: 1000,
 *   version: 1,
 *   tags: { greeting: 0 },
 *   codecs: { 0: record({ text: TEXT }) },
 * })
 */
export function defineProtocol<M extends Message, E extends LayerEvent = never>(
  protocol: Protocol<M, E>,
): Protocol<M, E> {
  const { name, id, version, minVersion = version, tags, codecs } = protocol
  const check = (setting: string, value: number, min: number, max: number): void => {
    if (Number.isInteger(value) && value >= min && value <= max) return
    throw invalidOption(`${name}.${setting}`, value, `an integer from ${min} to ${max}`)
  }
  check('id', id, FIRST_APPLICATION_PROTOCOL, MAX_PROTOCOL_ID)
  check('version', version, 1, 255)
  check('minVersion', minVersion, 1, version)
  check('maxMessageBytes', protocol.maxMessageBytes ?? 1, 1, 64 * 1024 * 1024)
  for (const [tagName, tag] of Object.entries(tags)) {
    check(`tags.${tagName}`, tag, 0, 255)
    if (!Object.hasOwn(codecs, tag)) throw invalidOption(`${name}.codecs[${tag}]`, undefined, 'a codec')
  }
  return protocol
}

/**
 * A protocol's message, wrapped for the stack and the transport. The envelope's tag combines the protocol id and the
 * message's tag, and is always above 255. Memberlist and Serf messages use tags up to 255 and have no envelope.
 */
export interface Envelope extends Message {
  readonly protocol: Protocol
  readonly message: Message
}

/** Combines a protocol's id and one of its message tags into an envelope tag. */
export function envelopeTag(protocol: Pick<Protocol, 'id'>, tag: number): number {
  return protocol.id * 256 + tag
}

/** Wraps a protocol's message in an {@link Envelope}. */
export function envelope<M extends Message>(protocol: Protocol<M>, message: M): Envelope {
  return { tag: envelopeTag(protocol, message.tag), protocol, message }
}

/** Returns whether a message belongs to a {@link Protocol}, rather than to memberlist or Serf. */
export function isEnvelope(message: Message): message is Envelope {
  return message.tag > 255
}

/** Writes a message's tag and fields. */
export function writeMessage<M extends Message>(
  sink: Sink,
  protocol: Protocol<M>,
  message: M,
  addresses: Addresses,
): void {
  const codec = (protocol as Protocol).codecs[message.tag]
  if (codec === undefined) throw new RangeError(`protocol "${protocol.name}" has no codec for tag ${message.tag}`)
  sink.byte(message.tag)
  try {
    codec.write(sink, message, addresses)
  } catch (cause) {
    throw new RangeError(`cannot encode tag ${message.tag} of protocol "${protocol.name}": ${errorMessage(cause)}`, {
      cause,
    })
  }
}

/**
 * Reads a message's tag and fields. The message must fill the rest of the reader's input.
 * @throws WireError
 */
export function readMessage<M extends Message>(reader: VarintReader, protocol: Protocol<M>, addresses: Addresses): M {
  const tag = reader.byte()
  const codec = (protocol as Protocol).codecs[tag]
  if (codec === undefined) throw new WireError('ERR_MALFORMED', `unknown ${protocol.name} message type ${tag}`)
  const body = codec.read(reader, addresses) as { tag?: number }
  if (!reader.isAtEnd) throw new WireError('ERR_MALFORMED', `unexpected bytes after a ${protocol.name} message`)
  body.tag = tag
  return body as M
}

/** Writes the protocol id, followed by the message. */
export function writeEnvelope(sink: Sink, { protocol, message }: Envelope, addresses: Addresses): void {
  UINT.write(sink, protocol.id, addresses)
  writeMessage(sink, protocol, message, addresses)
}

/**
 * Reads an envelope that occupies exactly `bytes[start, end)`.
 * @throws WireError
 */
export function readEnvelope(
  bytes: Uint8Array,
  protocols: ReadonlyMap<number, Protocol>,
  addresses: Addresses,
  start = 0,
  end: number = bytes.length,
): Envelope {
  const reader = new VarintReader(bytes, start, end)
  const id = UINT.read(reader, addresses)
  const protocol = protocols.get(id)
  if (protocol === undefined) throw new WireError('ERR_MALFORMED', `protocol ${id} is not mounted on this node`)
  return envelope(protocol, readMessage(reader, protocol, addresses))
}
