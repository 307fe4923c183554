import { BoundedCounter } from '../../packages/hearsay/src/protocols/state/index.ts'

/** What must not be done: inherits from whoever seems dead, though it may be cut off and go on selling. */
export class HastyCounter extends BoundedCounter {
  onGone(prefix: string): void {
    const names = [...this.balances.keys()].sort()
    const heir = names.find((name) => !name.startsWith(prefix))
    if (heir === undefined) return
    for (const name of names) if (name.startsWith(prefix) && !this.isOwn(name)) this.inherit(name, heir)
  }
}
