import { BoundedCounter } from '../../packages/hearsay/src/protocols/state/index.ts'

/**
 * A deliberately unsafe counter: it inherits from any replica that seems dead, which may only be partitioned and still
 * selling.
 */
export class UnsafeCounter extends BoundedCounter {
  onReplicaGone(prefix: string): void {
    const names = [...this.balances.keys()].sort()
    const successor = names.find((name) => !name.startsWith(prefix))
    if (successor === undefined) return
    for (const name of names) if (name.startsWith(prefix) && !this.isOwn(name)) this.inherit(name, successor)
  }
}
