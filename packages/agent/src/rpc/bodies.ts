import { list, mapOf } from '../../../hearsay/src/codec/msgpack/containers.ts'
import { blob, bool, int, type Kind, lamport, text, u16, u8 } from '../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct, type Struct } from '../../../hearsay/src/codec/msgpack/struct.ts'

/** What travels between Serf's clients and an agent: a header, and behind it, with most commands, one body. */

/** Before each request. */
export interface RequestHeader {
  Command: string
  /** Chosen by the client; every answer and record to the request has it too. */
  Seq: number
}

/** Before each request. */
export const REQUEST_HEADER: Struct<RequestHeader> = struct<RequestHeader>([
  ['Command', text],
  ['Seq', lamport],
])

/** Before each answer and each record. */
export interface AnswerHeader {
  Seq: number
  /** Empty if all is well. */
  Error: string
}

/** Before each answer and each record. */
export const ANSWER_HEADER: Struct<AnswerHeader> = struct<AnswerHeader>([
  ['Seq', lamport],
  ['Error', text],
])

/** A member, as clients are told of it. */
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

/** A member, as clients are told of it. */
export const MEMBER: Kind<MemberBody> = struct<MemberBody>([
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

/** What all members have said about keys. */
export interface KeysBody {
  /** What went wrong, by member. */
  Messages: ReadonlyMap<string, string>
  /** How many members have each key. */
  Keys: ReadonlyMap<string, number>
  NumNodes: number
  NumErr: number
  NumResp: number
}

/** What all members have said about keys. */
export const KEYS: Struct<KeysBody> = struct<KeysBody>([
  ['Messages', mapOf(text)],
  ['Keys', mapOf(int)],
  ['NumNodes', int],
  ['NumErr', int],
  ['NumResp', int],
])

/** A change of members, to who follows events. */
export interface MemberRecord {
  Event: string
  Members: readonly MemberBody[]
}

/** A change of members, to who follows events. */
export const MEMBER_RECORD: Struct<MemberRecord> = struct<MemberRecord>([
  ['Event', text],
  ['Members', list(MEMBER)],
])

/** A user event, to who follows events. */
export interface UserRecord {
  Event: string
  LTime: number
  Name: string
  Payload: Uint8Array
  Coalesce: boolean
}

/** A user event, to who follows events. */
export const USER_RECORD: Struct<UserRecord> = struct<UserRecord>([
  ['Event', text],
  ['LTime', lamport],
  ['Name', text],
  ['Payload', blob],
  ['Coalesce', bool],
])

/** A query, to who follows events. */
export interface QueryRecord {
  Event: string
  /** For the command `respond` of the same client. */
  ID: number
  LTime: number
  Name: string
  Payload: Uint8Array
}

/** A query, to who follows events. */
export const QUERY_RECORD: Struct<QueryRecord> = struct<QueryRecord>([
  ['Event', text],
  ['ID', lamport],
  ['LTime', lamport],
  ['Name', text],
  ['Payload', blob],
])

/** An answer to a query, to who asked it. */
export interface AnswerRecord {
  /** `ack`, `response`, or `done` when nothing more comes. */
  Type: string
  From: string
  Payload: Uint8Array
}

/** An answer to a query, to who asked it. */
export const ANSWER_RECORD: Struct<AnswerRecord> = struct<AnswerRecord>([
  ['Type', text],
  ['From', text],
  ['Payload', blob],
])

/** A line of the log. */
export interface LogRecord {
  Log: string
}

/** A line of the log. */
export const LOG_RECORD: Struct<LogRecord> = struct<LogRecord>([['Log', text]])
