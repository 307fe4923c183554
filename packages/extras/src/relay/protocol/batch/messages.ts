import type { LayerEvent, Message, PeerId } from 'hearsay/core'
import type { Batch, CompactForm } from './batch.ts'

/** The tags of the batch relay messages. They do not overlap with the announce and stem tags. */
export const BATCH_TAGS = {
  header: 8,
  mode: 9,
  compact: 10,
  batchRequest: 11,
  itemsRequest: 12,
  items: 13,
  batch: 14,
} as const

/** Announces a batch by sending its header. The receiver may then request the batch. */
export interface HeaderAnnounce extends Message {
  readonly tag: typeof BATCH_TAGS.header
  readonly header: Uint8Array
}

/**
 * Turns high-bandwidth mode on or off, like BIP152's sendcmpct. In high-bandwidth mode, a node sends compact batches
 * without being asked.
 */
export interface Mode extends Message {
  readonly tag: typeof BATCH_TAGS.mode
  readonly isHigh: boolean
}

/** A compact batch: BIP152's cmpctblock. */
export interface Compact extends Message, CompactForm {
  readonly tag: typeof BATCH_TAGS.compact
}

/** Requests an announced batch. */
export interface BatchRequest extends Message {
  readonly tag: typeof BATCH_TAGS.batchRequest
  readonly id: number
  /** Whether to send the full batch rather than its compact form. */
  readonly isFull: boolean
}

/** Requests the items missing from a compact batch: BIP152's getblocktxn. */
export interface ItemsRequest extends Message {
  readonly tag: typeof BATCH_TAGS.itemsRequest
  readonly id: number
  /** Indexes in the batch, ascending. */
  readonly indexes: readonly number[]
}

/** The requested items, in order: BIP152's blocktxn. */
export interface Items extends Message {
  readonly tag: typeof BATCH_TAGS.items
  readonly id: number
  readonly items: readonly Uint8Array[]
}

/** A full batch. */
export interface FullBatch extends Message, Batch {
  readonly tag: typeof BATCH_TAGS.batch
}

/** The messages of the batch relay protocol. */
export type BatchMessage = HeaderAnnounce | Mode | Compact | BatchRequest | ItemsRequest | Items | FullBatch

/** Emitted when a complete, verified batch is received for the first time. */
export interface BatchEvent extends LayerEvent {
  readonly type: 'batch'
  readonly id: number
  /** The peer from which the batch was received, or the local node for its own batches. */
  readonly from: PeerId
  /** The header that was passed to `broadcast`. */
  readonly header: Uint8Array
  readonly items: readonly Uint8Array[]
}
