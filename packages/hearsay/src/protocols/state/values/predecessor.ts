import type { UntypedReplica } from '../crdt/replica.ts'
import type { ValueSync } from './value-sync.ts'

/** As long as the default timeout of a handover to a peer. */
const TIMEOUT_MS = 10_000
/** Each round trip lets the two replicas' hooks respond to each other once. */
const MAX_ROUND_TRIPS = 4

/** A closing replica whose value has been reopened on the same node. It hands over to the new replica, without messages. */
export class Predecessor {
  readonly #replica: UntypedReplica
  readonly #successor: ValueSync
  readonly #expiresAt: number

  constructor(replica: UntypedReplica, successor: ValueSync, now: number) {
    this.#replica = replica
    this.#successor = successor
    this.#expiresAt = now + TIMEOUT_MS
    this.#exchange()
    replica.hooks.onClose?.([successor.replica.replica])
  }

  /** Exchanges the two replicas' updates. Returns whether the handover has ended. */
  step(now: number): boolean {
    for (let left = MAX_ROUND_TRIPS; left > 0; left--) if (!this.#exchange()) break
    return this.#replica.hooks.unconfirmed?.() === undefined || now >= this.#expiresAt
  }

  /** Returns whether either replica lacked anything. */
  #exchange(): boolean {
    const [old, current] = [this.#replica, this.#successor.replica]
    const back = current.since(old.summary())
    if (back !== undefined) old.receive(back)
    const forth = old.since(current.summary())
    if (forth !== undefined) this.#successor.tryMerge(forth)
    return back !== undefined || forth !== undefined
  }
}
