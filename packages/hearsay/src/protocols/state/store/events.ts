import type { PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'

/** Something that a peer sent, or that is stored here, was not taken. What was right of it elsewhere is fetched. */
export interface StoreRefusedEvent extends Event {
  readonly type: 'store-refused'
  /** This node itself if its own storage is damaged. */
  readonly from: PeerId
  /** Undefined if it was no record, or its key could not be read; of a damaged one the key may be wrong too. */
  readonly key: string | undefined
  /** A sentence for people. */
  readonly reason: string
}

/**
 * This node was away for so long that nobody may remember what was deleted meanwhile. What it alone had of before is
 * gone; what was written here since is kept.
 */
export interface StoreRenewedEvent extends Event {
  readonly type: 'store-renewed'
  readonly keys: readonly string[]
}

/** The rare facts of a store. */
export type StoreEvent = StoreRefusedEvent | StoreRenewedEvent
