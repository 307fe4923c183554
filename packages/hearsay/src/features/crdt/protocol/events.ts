import type { PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'

/** Why a replica cannot merge a peer's state. */
export interface ValueProblem {
  readonly peer: PeerId
  readonly cause: 'type' | 'size' | 'malformed' | 'signature'
  readonly reason: string
}

/** The reason that a handover ended without a confirmation. */
export interface HandoverFailure {
  readonly reason: 'no-peer' | 'timeout'
  /** Describes the data that was not handed over. The text comes from the CRDT type's `unconfirmed` hook. */
  readonly detail: string | undefined
  /** True if the closing replica is stored on disk, but has handed its state only to in-memory peers. */
  readonly isInMemoryOnly?: boolean
}

/** Emitted after a local or remote change to a value. */
interface ValueChangedEvent extends LayerEvent {
  readonly type: 'value-changed'
  readonly name: string
}

/** Emitted when a replica's first updates have been assigned a writer id. The updates can then be sent and saved. */
interface ValuePublishedEvent extends LayerEvent {
  readonly type: 'value-published'
  readonly name: string
}

/** Emitted when a CRDT is ready: either it has synced with a peer, or no peer has it open. */
interface ValueReadyEvent extends LayerEvent {
  readonly type: 'value-ready'
  readonly name: string
}

/** Emitted when a CRDT value is temporarily unable to sync. The sync is retried. */
interface ValueUnavailableEvent extends LayerEvent {
  readonly type: 'value-unavailable'
  readonly name: string
  /** Why the value cannot sync. `'source-lost'` means that the peers with the state disappeared before they sent it. */
  readonly problem: ValueProblem | 'source-lost'
}

/** Emitted when a peer's state cannot be merged. As a result, the two replicas do not converge. */
interface ValueRejectedEvent extends LayerEvent, ValueProblem {
  readonly type: 'value-rejected'
  readonly name: string
}

/** Emitted when a CRDT merges a write with a timestamp far ahead of this node's clock. */
interface ValueSkewEvent extends LayerEvent {
  readonly type: 'value-clock-skew'
  readonly name: string
  readonly aheadMs: number
}

/** Emitted when a replica has finished its handover, and is closed. */
interface ValueClosedEvent extends LayerEvent {
  readonly type: 'value-closed'
  readonly name: string
  readonly replica: string
  readonly failure: HandoverFailure | undefined
}

/** Any event that the CRDT replicator emits. */
export type CrdtReplicatorEvent =
  | ValueChangedEvent
  | ValuePublishedEvent
  | ValueReadyEvent
  | ValueUnavailableEvent
  | ValueRejectedEvent
  | ValueSkewEvent
  | ValueClosedEvent
