import {
  blob,
  bool,
  type GoCodec,
  int,
  lamport,
  listOf,
  mapOf,
  type Struct,
  struct,
  text,
  u16,
  u8,
} from 'hearsay-common/msgpack'

/** The messages of Serf's RPC protocol. Each message starts with a header. For most commands, one body follows. */

/** The header of a request. */
export interface RequestHeader {
  Command: string
  /**
   * The request's sequence number, chosen by the client. Every response and stream record for the request carries the
   * same number.
   */
  Seq: number
}

/** The codec of {@link RequestHeader}. */
export const REQUEST_HEADER: Struct<RequestHeader> = struct<RequestHeader>([
  ['Command', text],
  ['Seq', lamport],
])

/** The header of a response or a stream record. */
export interface ResponseHeader {
  Seq: number
  /** Empty on success. */
  Error: string
}

/** The codec of {@link ResponseHeader}. */
export const RESPONSE_HEADER: Struct<ResponseHeader> = struct<ResponseHeader>([
  ['Seq', lamport],
  ['Error', text],
])

/** A member in RPC form. */
export interface MemberBody {
  Name: string
  Addr: Uint8Array
  Port: number
  Tags: ReadonlyMap<string, string>
  Status: string
  ProtocolMin: number
  ProtocolMax: number
  ProtocolCur: number
  DelegateMin: number
  DelegateMax: number
  DelegateCur: number
}

/** The codec of {@link MemberBody}. */
export const MEMBER: GoCodec<MemberBody> = struct<MemberBody>([
  ['Name', text],
  ['Addr', blob],
  ['Port', u16],
  ['Tags', mapOf(text)],
  ['Status', text],
  ['ProtocolMin', u8],
  ['ProtocolMax', u8],
  ['ProtocolCur', u8],
  ['DelegateMin', u8],
  ['DelegateMax', u8],
  ['DelegateCur', u8],
])

/** The result of a key operation across the cluster. */
export interface KeysBody {
  /** Error messages by member. */
  Messages: ReadonlyMap<string, string>
  /** The number of members that have each key. */
  Keys: ReadonlyMap<string, number>
  NumNodes: number
  NumErr: number
  NumResp: number
}

/** The codec of {@link KeysBody}. */
export const KEYS: Struct<KeysBody> = struct<KeysBody>([
  ['Messages', mapOf(text)],
  ['Keys', mapOf(int)],
  ['NumNodes', int],
  ['NumErr', int],
  ['NumResp', int],
])

/** A membership change in an event stream. */
export interface MemberRecord {
  Event: string
  Members: readonly MemberBody[]
}

/** The codec of {@link MemberRecord}. */
export const MEMBER_RECORD: Struct<MemberRecord> = struct<MemberRecord>([
  ['Event', text],
  ['Members', listOf(MEMBER)],
])

/** A user event in an event stream. */
export interface UserRecord {
  Event: string
  LTime: number
  Name: string
  Payload: Uint8Array
  Coalesce: boolean
}

/** The codec of {@link UserRecord}. */
export const USER_RECORD: Struct<UserRecord> = struct<UserRecord>([
  ['Event', text],
  ['LTime', lamport],
  ['Name', text],
  ['Payload', blob],
  ['Coalesce', bool],
])

/** A query in an event stream. */
export interface QueryRecord {
  Event: string
  /** The query's id. The client passes it to the `respond` command on the same connection. */
  ID: number
  LTime: number
  Name: string
  Payload: Uint8Array
}

/** The codec of {@link QueryRecord}. */
export const QUERY_RECORD: Struct<QueryRecord> = struct<QueryRecord>([
  ['Event', text],
  ['ID', lamport],
  ['LTime', lamport],
  ['Name', text],
  ['Payload', blob],
])

/** A query response, sent to the client that made the query. */
export interface ResponseRecord {
  /** The record's type: `ack`, `response` or `done`. `done` marks the last record. */
  Type: string
  From: string
  Payload: Uint8Array
}

/** The codec of {@link ResponseRecord}. */
export const RESPONSE_RECORD: Struct<ResponseRecord> = struct<ResponseRecord>([
  ['Type', text],
  ['From', text],
  ['Payload', blob],
])

/** A log line in a monitor stream. */
export interface LogRecord {
  Log: string
}

/** The codec of {@link LogRecord}. */
export const LOG_RECORD: Struct<LogRecord> = struct<LogRecord>([['Log', text]])
