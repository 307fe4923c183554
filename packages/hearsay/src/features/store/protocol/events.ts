import type { PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { StoreEvent } from './replica/events.ts'

/** Emitted when a peer has opened a store with settings that differ from this node's. */
export interface StoreSettingsEvent extends LayerEvent {
  readonly type: 'store-settings'
  readonly peer: PeerId
  /** Describes the settings that differ. */
  readonly difference: string
}

/** Emitted when a replica finishes catching up but is still known to be missing records. */
export interface StoreIncompleteEvent extends LayerEvent {
  readonly type: 'store-incomplete'
}

/** An event emitted by a store, tagged with the store's name. */
export type StoreMultiplexerEvent = (StoreEvent | StoreSettingsEvent | StoreIncompleteEvent) & {
  readonly store: string
}
