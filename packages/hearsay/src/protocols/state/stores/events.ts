import type { Event } from '../../../core/event.ts'
import type { StoreEvent } from '../store/events.ts'

/** A store has what another node had when it was asked, or no other node has it open. */
export interface StoreReadyEvent extends Event {
  readonly type: 'store-ready'
}

/** What is told of a store, and of which. The name is empty if that could not be read. */
export type StoresEvent = (StoreEvent | StoreReadyEvent) & { readonly store: string }
