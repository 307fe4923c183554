import type { Event } from '../../../core/event.ts'
import type { PeerId } from '../../../core/env.ts'
import type { Query } from './messages.ts'

/** Where a member stands in Serf's table. */
export type SerfStatus = 'alive' | 'leaving' | 'left' | 'failed'

/** A row of Serf's member table, as it is now. */
export interface SerfMember {
  readonly node: string
  readonly peer: PeerId
  readonly meta: Uint8Array
  readonly versions: readonly number[]
  readonly incarnation: number
  readonly status: SerfStatus
  /** Lamport time of the last intent that counted. */
  readonly statusLtime: number
}

/** A change of the member table. */
export interface SerfMemberEvent extends Event {
  readonly type: 'join' | 'leave' | 'fail' | 'update' | 'reap' | 'leaving'
  readonly member: SerfMember
}

/** A user event, for the first time at this node. */
export interface SerfUserEvent extends Event {
  readonly type: 'user-event'
  readonly ltime: number
  readonly name: string
  readonly payload: Uint8Array
  readonly coalesce: boolean
}

/** A query that is for this node, its own among them. */
export interface QueryEvent extends Event {
  readonly type: 'query'
  readonly query: Query
  /** Until when it may be answered, ms of the node's clock. */
  readonly deadline: number
}

/** A member has answered a query of this node, or has only received it. */
export interface QueryAnswerEvent extends Event {
  readonly type: 'query-answer'
  readonly query: Query
  readonly from: string
  readonly isAck: boolean
  readonly payload: Uint8Array
}

/** The time for answers to a query of this node is over. */
export interface QueryEndEvent extends Event {
  readonly type: 'query-end'
  readonly query: Query
}

/** A leave that this node began is done; it may close. */
export interface LeaveDoneEvent extends Event {
  readonly type: 'leave-done'
}

/** Every fact that the Serf layer tells. */
export type SerfEvent = SerfMemberEvent | SerfUserEvent | QueryEvent | QueryAnswerEvent | QueryEndEvent | LeaveDoneEvent
