import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'
import { SERF_TAGS } from '../../../core/tags.ts'

/**
 * Serf's messages: what rides on SWIM's gossip as "user" messages. `wire` holds the bytes as they came: a forwarder
 * repeats them, so that fields it does not know survive.
 */

/** "I am here", ordered by the member clock: distinguishes a rejoin from an old leave. */
export interface JoinIntent extends Message {
  readonly tag: typeof SERF_TAGS.joinIntent
  readonly ltime: number
  readonly node: string
  readonly wire?: Uint8Array | undefined
}

/** "I (or a node that an operator removes) leave on purpose." */
export interface LeaveIntent extends Message {
  readonly tag: typeof SERF_TAGS.leaveIntent
  readonly ltime: number
  readonly node: string
  /** Whether to forget the member at once. */
  readonly prune: boolean
  readonly wire?: Uint8Array | undefined
}

/** A named event for the application, delivered once to everyone. */
export interface UserEvent extends Message {
  readonly tag: typeof SERF_TAGS.userEvent
  readonly ltime: number
  readonly name: string
  readonly payload: Uint8Array
  /** Whether receivers may merge it with others of its name ("CC"). */
  readonly coalesce: boolean
  readonly wire?: Uint8Array | undefined
}

/** The events of one Lamport time, as push/pull carries them. */
export interface EventSlot {
  readonly ltime: number
  readonly events: readonly { readonly name: string; readonly payload: Uint8Array }[]
}

/** Serf's part of a push/pull. */
export interface SerfState extends Message {
  readonly tag: typeof SERF_TAGS.state
  readonly ltime: number
  readonly statusLtimes: ReadonlyMap<string, number>
  readonly leftMembers: readonly string[]
  readonly eventLtime: number
  /** The whole ring of recent events; a hole is undefined. */
  readonly events: readonly (EventSlot | undefined)[]
  readonly queryLtime: number
}

/** An expression of RE2 that must match somewhere in the value of a tag; a tag that is not there is an empty text. */
export interface TagFilter {
  readonly kind: 'tag'
  readonly tag: string
  readonly expression: string
}

/** Whom a query is for; who does not fit all its filters does not answer. */
export type QueryFilter =
  | { readonly kind: 'nodes'; readonly nodes: readonly string[] }
  | TagFilter
  /** Of a version that this one does not know: it fits nobody here. */
  | { readonly kind: 'unknown' }

/** Bits of {@link Query.flags}. */
export const QUERY_FLAGS = { wantsAck: 1, staysHere: 2 } as const

/** A question to every member, or to some. */
export interface Query extends Message {
  readonly tag: typeof SERF_TAGS.query
  readonly ltime: number
  /** Random: tells apart the queries of one Lamport time. */
  readonly id: number
  /** Where answers go; undefined if the message does not say. */
  readonly source: PeerId | undefined
  readonly sourceNode: string
  readonly filters: readonly QueryFilter[]
  readonly flags: number
  /** Through how many members each answer is sent as well. */
  readonly relayFactor: number
  /** For how long answers are waited for, from when the query arrives. */
  readonly timeoutMs: number
  readonly name: string
  readonly payload: Uint8Array
  readonly wire?: Uint8Array | undefined
}

/** Bits of {@link QueryResponse.flags}. */
export const RESPONSE_FLAGS = { isAck: 1 } as const

/** An answer to a query, or only the word that it has come. */
export interface QueryResponse extends Message {
  readonly tag: typeof SERF_TAGS.queryResponse
  readonly ltime: number
  readonly id: number
  readonly from: string
  readonly flags: number
  readonly payload: Uint8Array
  readonly wire?: Uint8Array | undefined
}

/** An answer that the receiver is to hand on, in case the direct way loses it. */
export interface Relay extends Message {
  readonly tag: typeof SERF_TAGS.relay
  readonly destination: PeerId
  /** The name of who is there. */
  readonly node: string
  readonly response: QueryResponse
}

/** What queries consist of. */
export type QueryMessage = Query | QueryResponse | Relay

/** Every message that belongs to the Serf layer. */
export type SerfMessage = JoinIntent | LeaveIntent | UserEvent | SerfState | QueryMessage
