import type { PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'

/** Emitted when a received or stored record, or a message, is rejected. A valid copy is fetched if a peer has one. */
export interface StoreRejectedEvent extends LayerEvent {
  readonly type: 'store-rejected'
  /** The sender, or this node if its own storage is corrupt. */
  readonly from: PeerId
  /** Undefined if no record is involved or its key is unreadable. The key of a corrupt record may be wrong. */
  readonly key: string | undefined
  /** A human-readable explanation. */
  readonly reason: string
}

/**
 * Emitted when this node was out of sync for longer than tombstones are kept. The listed keys predate the outage and
 * are missing on the peer, so they were dropped. Writes made since then are kept.
 */
export interface StoreResyncedEvent extends LayerEvent {
  readonly type: 'store-resynced'
  readonly keys: readonly string[]
}

/** Any event that a store replica emits. */
export type StoreEvent = StoreRejectedEvent | StoreResyncedEvent
