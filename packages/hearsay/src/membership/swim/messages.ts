import type { PeerId } from '../../core/env.ts'
import type { Message, StreamRequest } from '../../core/message.ts'

/** The tags of the SWIM messages. Tag 0 is the packet itself. */
export const SWIM_TAGS = {
  ping: 1,
  indirectPing: 2,
  ack: 3,
  nack: 4,
  suspect: 5,
  alive: 6,
  dead: 7,
  pushPull: 8,
  pushPullReply: 9,
  streamPing: 10,
  streamAck: 11,
  refusal: 12,
  userData: 13, // USER_TAGS in core/message.ts publishes these two
  foreignState: 14,
} as const

/**
 * SWIM's messages, as memberlist defines them. These types use a peer id where the wire format has an address and port.
 * The codec translates between the two through the address book. Messages are immutable once sent.
 */

/**
 * Six protocol version numbers: the minimum, maximum and current version for memberlist, then the same three for the
 * application.
 */
export type Versions = readonly number[]

/**
 * A message that can carry the name of its sender's cluster (a hearsay extension). The transport sets and checks the
 * name.
 */
export interface Stamped extends Message {
  readonly cluster?: string
}

/** A direct probe. The {@link Ack} goes to `source` if set, otherwise to the sender. */
export interface Ping extends Stamped {
  readonly tag: typeof SWIM_TAGS.ping
  readonly sequence: number
  /** The name of the intended receiver. An empty string matches any node. */
  readonly node: string
  readonly source?: PeerId | undefined
  readonly sourceNode?: string | undefined
  /** Pads the datagram to this many bytes, to test the path MTU. The number itself is not sent. */
  readonly paddedBytes?: number | undefined
}

/** Asks a member to ping `target` on the sender's behalf (SWIM's ping-req). */
export interface IndirectPing extends Message {
  readonly tag: typeof SWIM_TAGS.indirectPing
  readonly sequence: number
  readonly target: PeerId
  readonly node: string
  /** Whether to send a {@link Nack} if the target does not respond (Lifeguard). */
  readonly nack: boolean
  readonly source?: PeerId | undefined
  readonly sourceNode?: string | undefined
}

/** The response to the {@link Ping} with the same sequence number. */
export interface Ack extends Message {
  readonly tag: typeof SWIM_TAGS.ack
  readonly sequence: number
  /** Application data, such as Serf's coordinate. May be empty. */
  readonly payload: Uint8Array
}

/** A helper's report that the target of an indirect probe did not respond (Lifeguard, section IV-A). */
export interface Nack extends Stamped {
  readonly tag: typeof SWIM_TAGS.nack
  readonly sequence: number
}

/** Reports that `from` suspects `node`. */
export interface Suspect extends Message {
  readonly tag: typeof SWIM_TAGS.suspect
  readonly incarnation: number
  readonly node: string
  readonly from: string
  /** Whether `from` got "connection refused" from the suspect's host. A hearsay extension that memberlist ignores. */
  readonly refused?: boolean
}

/** Reports that a member is alive at an incarnation. */
export interface Alive extends Message {
  readonly tag: typeof SWIM_TAGS.alive
  readonly incarnation: number
  readonly node: string
  readonly peer: PeerId
  readonly meta: Uint8Array
  /** The member's six protocol version numbers (see {@link Versions}), or an empty array if the sender omitted them. */
  readonly versions: Versions
}

/** Reports that a member is dead. If `from` equals `node`, the member left voluntarily. */
export interface Dead extends Message {
  readonly tag: typeof SWIM_TAGS.dead
  readonly incarnation: number
  readonly node: string
  readonly from: string
}

/** The member states, in the order of their push-pull codes. */
export const MEMBER_STATES = ['alive', 'suspect', 'dead', 'left'] as const
/** The state of a member in SWIM's table. */
export type MemberState = (typeof MEMBER_STATES)[number]

/** A member table entry, as sent in a push-pull. */
export interface MemberRecord {
  readonly node: string
  readonly peer: PeerId
  readonly meta: Uint8Array
  readonly incarnation: number
  readonly state: MemberState
  readonly versions: Versions
}

/** hearsay's fields in the header of a push-pull. On the wire, 0 is the same as no value. */
export interface StartupHeader {
  /** Greater than 0 if the sender has not reached a cluster yet. Most members may then be missing from its table. */
  readonly waiting?: number
  readonly clusterId?: number
  /** In a request: the sender's instance. */
  readonly requester?: number
  /** In a response: the sender's instance. */
  readonly responder?: number
}

/** A full member table plus application state. It is sent over a stream and answered by a {@link PushPullReply}. */
export interface PushPull extends StreamRequest, Stamped, StartupHeader {
  readonly tag: typeof SWIM_TAGS.pushPull
  readonly join: boolean
  readonly members: readonly MemberRecord[]
  /** The application's state, such as Serf's clocks and events. */
  readonly state: Message | undefined
}

/** The response to a {@link PushPull}. It holds the responder's member table as it was before the request. */
export interface PushPullReply extends Stamped, StartupHeader {
  readonly tag: typeof SWIM_TAGS.pushPullReply
  readonly join: boolean
  readonly members: readonly MemberRecord[]
  readonly state: Message | undefined
}

/** The TCP fallback probe for networks that drop datagrams. It is answered by a {@link StreamAck}. */
export interface StreamPing extends StreamRequest, Stamped {
  readonly tag: typeof SWIM_TAGS.streamPing
  readonly sequence: number
  readonly node: string
  readonly source?: PeerId | undefined
  readonly sourceNode?: string | undefined
}

/** The response to a {@link StreamPing}. */
export interface StreamAck extends Message {
  readonly tag: typeof SWIM_TAGS.streamAck
  readonly sequence: number
}

/** An error response on a stream (`err` on the wire). */
export interface Refusal extends Message {
  readonly tag: typeof SWIM_TAGS.refusal
  readonly reason: string
}

/** Opaque application data, delivered unchanged. */
export interface UserData extends Message {
  readonly tag: typeof SWIM_TAGS.userData
  readonly payload: Uint8Array
}

/** Opaque application state in a push-pull. */
export interface ForeignState extends Message {
  readonly tag: typeof SWIM_TAGS.foreignState
  readonly payload: Uint8Array
}

/** The messages of the SWIM layer. */
export type SwimMessage =
  | Ping
  | IndirectPing
  | Ack
  | Nack
  | Suspect
  | Alive
  | Dead
  | PushPull
  | PushPullReply
  | StreamPing
  | StreamAck
  | Refusal
  | UserData
  | ForeignState
