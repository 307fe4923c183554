import type { PeerId } from '../../../../core/env.ts'
import type { LayerEvent } from '../../../../core/event.ts'

/** Emitted when a peer's φ reaches a threshold. */
export interface AccrualSuspectEvent extends LayerEvent {
  readonly type: 'accrual-suspect'
  readonly peer: PeerId
  /** The current φ, which is at least `threshold`. */
  readonly phi: number
  /** The threshold that was reached. For an adaptive level, its current value. */
  readonly threshold: number
}

/** Emitted when a heartbeat arrives from a peer that was suspected at this threshold. */
export interface AccrualTrustEvent extends LayerEvent {
  readonly type: 'accrual-trust'
  readonly peer: PeerId
  /** The φ after the heartbeat. */
  readonly phi: number
  readonly threshold: number
  /** `true` if the heartbeat came from the same instance, so the suspicion was false; `false` if the peer restarted. */
  readonly wasFalseAlarm: boolean
}

/** The events that {@link Heartbeats} emits. */
export type AccrualEvent = AccrualSuspectEvent | AccrualTrustEvent
