import type { LayerEvent } from '../../../core/event.ts'
import type { StoreEvent } from '../store/events.ts'

/** Emitted when a store has synced with a peer, or no peer has it open. */
export interface StoreReadyEvent extends LayerEvent {
  readonly type: 'store-ready'
}

/** A store's event, tagged with the store's name. The name is empty if it could not be determined. */
export type StoreMultiplexerEvent = (StoreEvent | StoreReadyEvent) & { readonly store: string }
