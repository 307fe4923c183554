import type { QuorumContext } from './context.ts'
import type { Request } from './messages.ts'
import type { Peer } from './peers.ts'

/**
 * Lets a new worker vouch for its machine in the place of one that has left, as in a reload during an outage. A graceful
 * leave gives no proof of an exit, so another member learns of it only from a ledger. If that ledger lists the new worker,
 * no member can conclude that the whole machine has exited, and go on without it.
 */
export class Inheritance {
  readonly #context: QuorumContext
  /** The processes of this directory that a quorum had answered, and whose farewell has listed this process. */
  readonly #leaving = new Set<Peer>()
  /** Whether one of those has completed its leave. Only {@link clear} resets it. */
  #hasLeft = false

  constructor(context: QuorumContext) {
    this.#context = context
  }

  get isHeir(): boolean {
    return this.#hasLeft || this.#leaving.size > 0
  }

  onFarewell(peer: Peer, { status, state }: Request): void {
    const { machine, group } = this.#context.self()
    const isSibling = status?.machine.id === machine.id && status.group === group
    const listsThisProcess = state?.holders.some(({ instance }) => instance === this.#context.owner.instance) === true
    if (isSibling && status.hasHadLease && listsThisProcess) this.#leaving.add(peer)
  }

  /** @param hasLeft - False if the process has closed or crashed, which any member can have seen. */
  onGone(peer: Peer, hasLeft: boolean): void {
    if (this.#leaving.delete(peer) && hasLeft) this.#hasLeft = true
  }

  /** Call it when this process takes another identity. */
  clear(): void {
    this.#leaving.clear()
    this.#hasLeft = false
  }
}
