import type { PeerId } from '../../../../core/env.ts'
import type { LayerEvent } from '../../../../core/event.ts'

/** Emitted when the replica rejects a message or a record. The record may come from a peer or from local storage. */
export interface StoreRejectedEvent extends LayerEvent {
  readonly type: 'store-rejected'
  /** The peer that sent the rejected data. It is this node if the data came from corrupt local storage. */
  readonly from: PeerId
  /**
   * The key of the rejected record. Undefined if no record is involved, or the key is unreadable. If the record is
   * corrupt, the key may be wrong.
   */
  readonly key: string | undefined
  /** A human-readable explanation. */
  readonly reason: string
  /** Set if the cause of the rejection is an invalid or untrusted signature. */
  readonly signature?: 'invalid' | 'untrusted' | undefined
}

/** Emitted when records are quarantined because they might have been deleted while this node was offline. */
export interface StoreQuarantinedEvent extends LayerEvent {
  readonly type: 'store-quarantined'
  readonly keys: readonly string[]
}

/** Emitted when a peer's clock differs from this node's by more than `maxClockSkewMs`. */
export interface StoreClockSkewEvent extends LayerEvent {
  readonly type: 'store-clock-skew'
  readonly peer: PeerId
  /** Positive if the peer's clock is ahead. */
  readonly skewMs: number
}

/** Any event that a store replica emits. */
export type StoreEvent = StoreRejectedEvent | StoreQuarantinedEvent | StoreClockSkewEvent
