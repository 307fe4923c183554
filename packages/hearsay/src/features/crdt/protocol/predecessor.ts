import type { UntypedReplica } from './types/replica.ts'
import type { ValueSync } from './value-sync.ts'

/** Each round trip lets the two replicas' hooks respond to each other once. */
const MAX_ROUND_TRIPS = 4

/**
 * A closing replica whose value has been reopened on the same node. It hands over through the new replica, without
 * messages of its own, for as long as the value is open on this node.
 */
export class Predecessor {
  readonly replica: UntypedReplica
  readonly #successor: ValueSync

  constructor(replica: UntypedReplica, successor: ValueSync) {
    this.replica = replica
    this.#successor = successor
    this.#exchange()
    replica.hooks.onClose?.([successor.replica.replica])
  }

  /** Exchanges the two replicas' updates. Returns whether the handover has ended. */
  step(): boolean {
    for (let left = MAX_ROUND_TRIPS; left > 0; left--) if (!this.#exchange()) break
    return this.replica.hooks.unconfirmed?.() === undefined
  }

  /** Returns whether either replica lacked anything. */
  #exchange(): boolean {
    const [old, current] = [this.replica, this.#successor.replica]
    const back = current.since(old.summary())
    if (back !== undefined) old.receive(back)
    const forth = old.since(current.summary())
    if (forth !== undefined) this.#successor.tryMerge(forth)
    return back !== undefined || forth !== undefined
  }
}
