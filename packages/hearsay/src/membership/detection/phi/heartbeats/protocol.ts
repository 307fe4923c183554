import type { PeerId } from '../../../../core/env.ts'
import type { LayerEvent } from '../../../../core/event.ts'
import { record, UINT } from '../../../../core/fields.ts'
import type { Message } from '../../../../core/message.ts'
import type { Protocol } from '../../../../core/protocol.ts'

/** The tags of the heartbeat messages. */
export const HEARTBEAT_TAGS = {
  heartbeat: 0,
} as const

/** A heartbeat. It has a sequence number so that reordered heartbeats can be ignored, as in Hayashibara et al. */
export interface Heartbeat extends Message {
  readonly tag: typeof HEARTBEAT_TAGS.heartbeat
  /** A random uint32 that identifies the sending process. It changes on restart. */
  readonly instanceId: number
  /** The heartbeat's sequence number, starting at 1. */
  readonly sequence: number
}

/** The wire protocol of `Heartbeats`. */
export const HEARTBEAT_PROTOCOL: Protocol<Heartbeat, AccrualEvent> = {
  name: 'heartbeat',
  id: 1,
  bypassesQuarantine: true,
  version: 1,
  tags: HEARTBEAT_TAGS,
  codecs: {
    [HEARTBEAT_TAGS.heartbeat]: record({ instanceId: UINT, sequence: UINT }),
  },
  trafficClass: () => 'control',
}

/** Emitted when a peer's φ reaches a threshold. */
export interface AccrualSuspectEvent extends LayerEvent {
  readonly type: 'accrual-suspect'
  readonly peer: PeerId
  /** The current φ, which is at least `threshold`. */
  readonly phi: number
  /** The threshold that was reached. For an adaptive suspicion level, this is the threshold's current value. */
  readonly threshold: number
}

/**
 * Emitted when a heartbeat arrives from a suspected peer. There is one event for each threshold that the peer had
 * exceeded.
 */
export interface AccrualTrustEvent extends LayerEvent {
  readonly type: 'accrual-trust'
  readonly peer: PeerId
  /** The φ after the heartbeat. */
  readonly phi: number
  readonly threshold: number
  /** `true` if the peer had been running all along, so the suspicion was false. `false` if the peer has restarted. */
  readonly wasFalseAlarm: boolean
}

/** The events that {@link Heartbeats} emits. */
export type AccrualEvent = AccrualSuspectEvent | AccrualTrustEvent
