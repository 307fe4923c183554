import {
  blob,
  bool,
  type GoCodec,
  int,
  lamport,
  listOf,
  mapOf,
  nullable,
  type Struct,
  struct,
  text,
  u16,
  u32,
  u8,
} from 'hearsay-common/msgpack'

/** The structs of Serf's wire format. On the wire, each struct is preceded by a type byte from {@link SERF_IDS}. */

/** The type byte of each Serf message. */
export const SERF_IDS = {
  leave: 0,
  join: 1,
  pushPull: 2,
  userEvent: 3,
  query: 4,
  queryResponse: 5,
  conflictResponse: 6,
  keyRequest: 7,
  keyResponse: 8,
  relay: 9,
} as const

/**
 * The body of a leave intent (type 0). The intent is sent when a node leaves, or when an operator forces a node to
 * leave.
 */
export interface LeaveBody {
  LTime: number
  Node: string
  Prune: boolean
}

/** The codec for a leave intent. */
export const LEAVE: Struct<LeaveBody> = struct<LeaveBody>([
  ['LTime', lamport],
  ['Node', text],
  ['Prune', bool],
])

/** The body of a join intent (type 1). */
export interface JoinBody {
  LTime: number
  Node: string
}

/** The codec for a join intent. */
export const JOIN: Struct<JoinBody> = struct<JoinBody>([
  ['LTime', lamport],
  ['Node', text],
])

/** One user event in a push/pull. */
export interface SlotEventBody {
  Name: string
  Payload: Uint8Array
}

/** The user events that share one Lamport time. */
export interface EventSlotBody {
  LTime: number
  Events: readonly SlotEventBody[]
}

/** Serf's state in a push/pull (type 2). */
export interface StateBody {
  LTime: number
  StatusLTimes: ReadonlyMap<string, number>
  LeftMembers: readonly string[]
  EventLTime: number
  Events: readonly (EventSlotBody | undefined)[]
  QueryLTime: number
}

const SLOT_EVENT: GoCodec<SlotEventBody> = struct<SlotEventBody>([
  ['Name', text],
  ['Payload', blob],
])

const EVENT_SLOT: GoCodec<EventSlotBody> = struct<EventSlotBody>([
  ['LTime', lamport],
  ['Events', listOf(SLOT_EVENT)],
])

/** The codec for Serf's push/pull state. */
export const STATE: Struct<StateBody> = struct<StateBody>([
  ['LTime', lamport],
  ['StatusLTimes', mapOf(lamport)],
  ['LeftMembers', listOf(text)],
  ['EventLTime', lamport],
  ['Events', listOf(nullable(EVENT_SLOT))],
  ['QueryLTime', lamport],
])

/** The body of a user event (type 3). */
export interface UserEventBody {
  LTime: number
  Name: string
  Payload: Uint8Array
  CC: boolean
}

/** The codec for a user event. */
export const USER_EVENT: Struct<UserEventBody> = struct<UserEventBody>([
  ['LTime', lamport],
  ['Name', text],
  ['Payload', blob],
  ['CC', bool],
])

/** The body of a query (type 4). */
export interface QueryBody {
  LTime: number
  ID: number
  Addr: Uint8Array
  Port: number
  SourceNode: string
  Filters: readonly Uint8Array[]
  Flags: number
  RelayFactor: number
  /** The query's timeout, in nanoseconds. */
  Timeout: number
  Name: string
  Payload: Uint8Array
}

/** The codec for a query. */
export const QUERY: Struct<QueryBody> = struct<QueryBody>([
  ['LTime', lamport],
  ['ID', u32],
  ['Addr', blob],
  ['Port', u16],
  ['SourceNode', text],
  ['Filters', listOf(blob)],
  ['Flags', u32],
  ['RelayFactor', u8],
  ['Timeout', int],
  ['Name', text],
  ['Payload', blob],
])

/** The body of a query response (type 5). If bit 0 of `Flags` is set, it is only an ack. */
export interface QueryResponseBody {
  LTime: number
  ID: number
  From: string
  Flags: number
  Payload: Uint8Array
}

/** The codec for a query response. */
export const QUERY_RESPONSE: Struct<QueryResponseBody> = struct<QueryResponseBody>([
  ['LTime', lamport],
  ['ID', u32],
  ['From', text],
  ['Flags', u32],
  ['Payload', blob],
])

/** The body of a conflict response (type 6): the member that holds the contested name. */
export interface MemberBody {
  Name: string
  Addr: Uint8Array
  Port: number
  Tags: ReadonlyMap<string, string>
  Status: number
  ProtocolMin: number
  ProtocolMax: number
  ProtocolCur: number
  DelegateMin: number
  DelegateMax: number
  DelegateCur: number
}

/**
 * The codec for a conflict response. The value is `undefined` (nil) if the responder does not know the queried member.
 */
export const CONFLICT_RESPONSE: GoCodec<MemberBody | undefined> = nullable(
  struct<MemberBody>([
    ['Name', text],
    ['Addr', blob],
    ['Port', u16],
    ['Tags', mapOf(text)],
    ['Status', int],
    ['ProtocolMin', u8],
    ['ProtocolMax', u8],
    ['ProtocolCur', u8],
    ['DelegateMin', u8],
    ['DelegateMax', u8],
    ['DelegateCur', u8],
  ]),
)

/**
 * The body of a key request (type 7). It holds the key to install, use or remove. For a list request, the key is empty.
 */
export interface KeyRequestBody {
  Key: Uint8Array
}

/** The codec for a key request. */
export const KEY_REQUEST: Struct<KeyRequestBody> = struct<KeyRequestBody>([['Key', blob]])

/** The body of a key response (type 8). */
export interface KeyResponseBody {
  Result: boolean
  Message: string
  /** The installed keys, in base64. */
  Keys: readonly string[]
  /** The primary key, in base64. */
  PrimaryKey: string
}

/** The codec for a key response. */
export const KEY_RESPONSE: Struct<KeyResponseBody> = struct<KeyResponseBody>([
  ['Result', bool],
  ['Message', text],
  ['Keys', listOf(text)],
  ['PrimaryKey', text],
])

/** Go's `net.UDPAddr`. */
export interface UdpAddrBody {
  IP: Uint8Array
  Port: number
  Zone: string
}

/** The header of a relayed message (type 9). The header identifies the final destination. */
export interface RelayHeader {
  DestAddr: UdpAddrBody
  DestName: string
}

const UDP_ADDR: GoCodec<UdpAddrBody> = struct<UdpAddrBody>([
  ['IP', blob],
  ['Port', int],
  ['Zone', text],
])

/** The codec for a relay header. On the wire, the header is followed by the relayed message's type byte and struct. */
export const RELAY_HEADER: Struct<RelayHeader> = struct<RelayHeader>([
  ['DestAddr', UDP_ADDR],
  ['DestName', text],
])
