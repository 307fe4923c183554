import { blob, bool, int, sharedBlob, type Struct, struct, text, u16, u32 } from 'hearsay-common/msgpack'

/**
 * memberlist's wire structs, with Go's field names and field order. The heartbeat struct and the `Cluster` field are
 * hearsay extensions. An empty `Cluster` is omitted. Absent and nil byte strings decode as empty.
 */

/** The body of a ping (type 0). */
export interface PingBody {
  SeqNo: number
  Node: string
  SourceAddr: Uint8Array
  SourcePort: number
  SourceNode: string
  Cluster: string
}

/** The codec for a ping. */
export const PING: Struct<PingBody> = struct<PingBody>([
  ['SeqNo', u32],
  ['Node', text],
  ['SourceAddr', blob, 'omit-empty'],
  ['SourcePort', u16, 'omit-empty'],
  ['SourceNode', text, 'omit-empty'],
  ['Cluster', text, 'extension'],
])

/** The body of an indirect ping (type 1), which asks the receiver to ping a target on the sender's behalf. */
export interface IndirectPingBody {
  SeqNo: number
  Target: Uint8Array
  Port: number
  Node: string
  Nack: boolean
  SourceAddr: Uint8Array
  SourcePort: number
  SourceNode: string
}

/** The codec for an indirect ping. */
export const INDIRECT_PING: Struct<IndirectPingBody> = struct<IndirectPingBody>([
  ['SeqNo', u32],
  ['Target', blob],
  ['Port', u16],
  ['Node', text],
  ['Nack', bool],
  ['SourceAddr', blob, 'omit-empty'],
  ['SourcePort', u16, 'omit-empty'],
  ['SourceNode', text, 'omit-empty'],
])

/** The body of an ack (type 2). */
export interface AckBody {
  SeqNo: number
  Payload: Uint8Array
}

/** The codec for an ack. */
export const ACK: Struct<AckBody> = struct<AckBody>([
  ['SeqNo', u32],
  ['Payload', blob],
])

/** The body of a nack (type 11), which reports that the target of an indirect ping did not respond. */
export interface NackBody {
  SeqNo: number
  Cluster: string
}

/** The codec for a nack. */
export const NACK: Struct<NackBody> = struct<NackBody>([
  ['SeqNo', u32],
  ['Cluster', text, 'extension'],
])

/** The body of an error response on a stream (type 13). */
export interface ErrBody {
  Error: string
}

/** The codec for an error response. */
export const ERR: Struct<ErrBody> = struct<ErrBody>([['Error', text]])

/** The fields common to suspect (type 3) and dead (type 5) messages. */
export interface AccusationBody {
  Incarnation: number
  Node: string
  From: string
}

/** The body of a suspect message. `Refused` is a hearsay extension and is omitted when false. */
export interface SuspectBody extends AccusationBody {
  Refused: boolean
}

/** The codec for a suspect message. memberlist does not know the `Refused` key, and ignores it. */
export const SUSPECT: Struct<SuspectBody> = struct<SuspectBody>([
  ['Incarnation', u32],
  ['Node', text],
  ['From', text],
  ['Refused', bool, 'extension'],
])

/** The codec for a dead message. */
export const ACCUSATION: Struct<AccusationBody> = struct<AccusationBody>([
  ['Incarnation', u32],
  ['Node', text],
  ['From', text],
])

/** The body of an alive message (type 4): a member's address, metadata and protocol versions. */
export interface AliveBody {
  Incarnation: number
  Node: string
  Addr: Uint8Array
  Port: number
  Meta: Uint8Array
  Vsn: Uint8Array
}

/** The codec for an alive message. */
export const ALIVE: Struct<AliveBody> = struct<AliveBody>([
  ['Incarnation', u32],
  ['Node', text],
  ['Addr', sharedBlob],
  ['Port', u16],
  ['Meta', sharedBlob],
  ['Vsn', sharedBlob],
])

/** The header of a push/pull (type 6). The fields from `Waiting` on are hearsay's, and are omitted when empty. */
export interface PushPullHeader {
  Nodes: number
  UserStateLen: number
  Join: boolean
  Waiting: number
  ClusterID: number
  Requester: number
  Responder: number
  Cluster: string
}

/** The codec for a push/pull header. */
export const PUSH_PULL_HEADER: Struct<PushPullHeader> = struct<PushPullHeader>([
  ['Nodes', int],
  ['UserStateLen', int],
  ['Join', bool],
  ['Waiting', u16, 'extension'],
  ['ClusterID', int, 'extension'],
  ['Requester', int, 'extension'],
  ['Responder', int, 'extension'],
  ['Cluster', text, 'extension'],
])

/** One member in a push/pull. */
export interface PushPullNode {
  Name: string
  Addr: Uint8Array
  Port: number
  Meta: Uint8Array
  Incarnation: number
  State: number
  Vsn: Uint8Array
}

/** The codec for one member in a push/pull. */
export const PUSH_PULL_NODE: Struct<PushPullNode> = struct<PushPullNode>([
  ['Name', text],
  ['Addr', sharedBlob],
  ['Port', u16],
  ['Meta', sharedBlob],
  ['Incarnation', u32],
  ['State', int],
  ['Vsn', sharedBlob],
])

/** The header of a user message (type 8) on a stream. A user message in a datagram has no header. */
export interface UserHeader {
  UserMsgLen: number
}

/** The codec for a user message header. */
export const USER_HEADER: Struct<UserHeader> = struct<UserHeader>([['UserMsgLen', int]])
