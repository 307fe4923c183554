import type { PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'

/** Emitted after a local or remote change to a value. */
interface ValueChangedEvent extends LayerEvent {
  readonly type: 'value-changed'
  readonly name: string
}

/** Emitted when a value has synced with a peer, or no peer has it open. */
interface ValueReadyEvent extends LayerEvent {
  readonly type: 'value-ready'
  readonly name: string
}

/** Emitted when a state cannot be merged from or sent to a peer, so the two replicas stay apart. */
interface ValueRejectedEvent extends LayerEvent {
  readonly type: 'value-rejected'
  /** Empty if the name could not be decoded. */
  readonly name: string
  readonly peer: PeerId
  readonly reason: string
}

/** Any event that the CRDT replicator emits. */
export type CrdtReplicatorEvent = ValueChangedEvent | ValueReadyEvent | ValueRejectedEvent
