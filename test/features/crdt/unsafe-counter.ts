import { BoundedCounter } from '../../../packages/hearsay/src/features/crdt/protocol/types/bounded-counter.ts'
import type { EscrowResult } from '../../../packages/hearsay/src/features/crdt/protocol/types/escrow.ts'

/**
 * A deliberately unsafe counter: it reclaims the rights of any replica that seems dead, which may only be partitioned
 * and still selling.
 */
export class UnsafeCounter extends BoundedCounter {
  override onReplicaGone(prefix: string): void {
    super.onReplicaGone(prefix)
    if (!this.#isReclaimed) this.reclaim(this.stranded.map(({ replica }) => replica))
  }

  /** Does not throw after it was reclaimed, so that a check has to catch it by the units that it oversells. */
  override take(amount?: number): EscrowResult {
    return this.#isReclaimed ? { granted: false, reason: 'stranded', available: 0, holders: [] } : super.take(amount)
  }

  get #isReclaimed(): boolean {
    return this.context.state.get(this.context.replica).isLeaving
  }
}

/** A deliberately wasteful counter: it keeps its rights when it closes. */
export class HoardingCounter extends BoundedCounter {
  override onClose(): void {}

  override unconfirmed(): undefined {}
}
