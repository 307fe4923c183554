import { FLAG, record } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'

/**
 * Tells the receiver whether the sender has quarantined the receiver. A quarantined receiver stops using the sender as
 * a peer.
 */
export interface QuarantineNotice {
  readonly tag: 0
  readonly isQuarantined: boolean
}

/** Why a member is quarantined: its score, a proof that any node can verify, or an operator's decision. */
export type QuarantineCause = 'score' | 'proof' | 'operator'

/** A member's current or last quarantine. */
export interface QuarantineRecord {
  readonly name: string
  readonly cause: QuarantineCause
  /** The evidence, as text. */
  readonly reason: string
  /**
   * The number of consecutive quarantines, starting at 1. The count restarts after `maxDurationMs` without a
   * quarantine.
   */
  readonly offenses: number
  readonly endsAt: number
}

/** The events of `Quarantines`. */
export type QuarantineLayerEvent =
  | { readonly type: 'quarantined'; readonly record: QuarantineRecord }
  | { readonly type: 'released'; readonly name: string; readonly isExpired: boolean }
  /** Another member has started or stopped quarantining this node. */
  | { readonly type: 'notified'; readonly name: string }

/** The wire protocol of `Quarantines`. */
export const QUARANTINE_PROTOCOL: Protocol<QuarantineNotice, QuarantineLayerEvent> = {
  name: 'quarantine',
  id: 45,
  version: 1,
  tags: { notice: 0 },
  codecs: { 0: record({ isQuarantined: FLAG }) },
  trafficClass: () => 'control',
  bypassesQuarantine: true,
}
