import { BoundedCounter } from '../../packages/hearsay/src/protocols/state/index.ts'

/**
 * A deliberately unsafe counter: it reclaims the rights of any replica that seems dead, which may only be partitioned
 * and still selling.
 */
export class UnsafeCounter extends BoundedCounter {
  override onReplicaGone(prefix: string): void {
    super.onReplicaGone(prefix)
    this.reclaim(this.stranded.map(({ replica }) => replica))
  }
}

/** A deliberately wasteful counter: it keeps its rights when it closes. */
export class HoardingCounter extends BoundedCounter {
  override onClose(): void {}

  override unconfirmed(): undefined {}
}
