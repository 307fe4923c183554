import type { LayerEvent } from '../../core/event.ts'
import type { PeerId } from '../../core/env.ts'
import type { AddressEvent } from '../../core/ports.ts'
import type { Query } from './messages.ts'

/** A member's status in Serf's member table. */
export type SerfStatus = 'alive' | 'leaving' | 'left' | 'failed'

/** An immutable snapshot of an entry in Serf's member table. */
export interface SerfMember {
  readonly node: string
  readonly peer: PeerId
  readonly meta: Uint8Array
  readonly versions: readonly number[]
  readonly incarnation: number
  readonly status: SerfStatus
  /** The Lamport time of this member's latest join or leave announcement. */
  readonly statusLtime: number
}

/** Emitted when the member table changes. */
export interface SerfMemberEvent extends LayerEvent {
  readonly type: 'join' | 'leave' | 'fail' | 'update' | 'reap' | 'leaving'
  readonly member: SerfMember
  /** The member's previous address. Set only when a known member joins again. */
  readonly previousPeer?: PeerId
  /**
   * Set on the `fail` event of a member that this node knows only from its snapshot. No `join` event has been emitted
   * for such a member.
   */
  readonly isRestored?: true
}

/** Emitted once per user event, when this node first receives that event. */
export interface SerfUserEvent extends LayerEvent {
  readonly type: 'user-event'
  readonly ltime: number
  readonly name: string
  readonly payload: Uint8Array
  readonly coalesce: boolean
}

/** Emitted when a node joins for the first time and skips the user events that were sent before it joined. */
export interface EventsSkippedEvent extends LayerEvent {
  readonly type: 'events-skipped'
  /** The Lamport time of the last skipped event. */
  readonly ltime: number
}

/** Emitted for each query that matches this node, even if this node sent the query. */
export interface QueryEvent extends LayerEvent {
  readonly type: 'query'
  readonly query: Query
  /** The response deadline on the node's clock, in milliseconds. */
  readonly deadline: number
}

/** Emitted when a member acknowledges or responds to one of this node's queries. */
export interface QueryAnswerEvent extends LayerEvent {
  readonly type: 'query-answer'
  readonly query: Query
  readonly from: string
  readonly isAck: boolean
  readonly payload: Uint8Array
}

/** Emitted when one of this node's queries times out. */
export interface QueryEndEvent extends LayerEvent {
  readonly type: 'query-end'
  readonly query: Query
}

/** Emitted when this node has finished its graceful leave. The node can then be closed. */
export interface LeaveDoneEvent extends LayerEvent {
  readonly type: 'leave-done'
}

/** The events that the Serf layer emits. */
export type SerfEvent =
  | AddressEvent
  | SerfMemberEvent
  | SerfUserEvent
  | EventsSkippedEvent
  | QueryEvent
  | QueryAnswerEvent
  | QueryEndEvent
  | LeaveDoneEvent
