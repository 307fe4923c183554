import type { LayerEvent, PeerId } from 'hearsay/core'

/** Emitted when a key gets a new value on any participant, including this node. Intermediate values can be skipped. */
export interface KeyChangedEvent extends LayerEvent {
  readonly type: 'key-changed'
  readonly peer: PeerId
  readonly key: string
  readonly value: Uint8Array
}

/**
 * Emitted when this node first sees a participant, or when a participant restarts. A restarted participant's old keys
 * are discarded.
 */
export interface InstanceStartedEvent extends LayerEvent {
  readonly type: 'instance-started'
  readonly peer: PeerId
}

/** Emitted when this node's allowed update rate has changed by 10% or more since the last such event. */
export interface UpdateRateEvent extends LayerEvent {
  readonly type: 'update-rate'
  /** Updates per second. */
  readonly rate: number
}

/** Any event that Scuttlebutt emits. */
export type ScuttlebuttEvent = KeyChangedEvent | InstanceStartedEvent | UpdateRateEvent
