import type { CrdtReplicatorPorts } from './ports.ts'
import type { ValueSync } from './value-sync.ts'

/** How long a draft waits for a writer id in all: enough to sync and ask a lender across a wide-area network. */
const DRAFT_TIMEOUT_MS = 3000
/** How long to wait for one lender, which may have crashed. */
const LENDER_TIMEOUT_MS = 1000

/**
 * Finds a writer id for a replica's draft. The state names the replicas that hold spare ids, and each of them lends one
 * in response to a summary. If there is none, or the time is up, the draft is published under a new id.
 */
export class WriterIdSearch {
  readonly #value: ValueSync
  readonly #ports: CrdtReplicatorPorts
  /** The replicas that have been asked. */
  readonly #asked = new Map<string, { readonly sequence: number; readonly at: number }>()
  #startedAt: number | undefined

  /** @param previous - The search of a replica whose draft this one has inherited. Its deadline still applies. */
  constructor(value: ValueSync, ports: CrdtReplicatorPorts, previous?: WriterIdSearch) {
    this.#value = value
    this.#ports = ports
    this.#startedAt = previous && previous.#startedAt
  }

  /** Sends the next request, or publishes the draft. The time starts once the draft could be sent or saved. */
  step(now: number, isDurable: boolean): void {
    const { replica, knowsLenders } = this.#value
    if (isDurable || this.#ports.members.neighbors.length > 0) this.#startedAt ??= now
    const isOverdue = now - (this.#startedAt ?? now) >= DRAFT_TIMEOUT_MS
    if (isOverdue || (knowsLenders && !replica.writerIds.lenders().some((lender) => this.#ask(lender, now))))
      replica.writerIds.publish()
  }

  /** Asks a lender unless it has been asked. Returns whether its response is still to be expected. */
  #ask(lender: string, now: number): boolean {
    const value = this.#value
    const id = this.#ports.members.peerOf(lender.slice(0, lender.lastIndexOf('/')))
    if (id === undefined) return false
    const asked = this.#asked.get(lender)
    if (asked === undefined) {
      value.peers.add(id)
      this.#asked.set(lender, { sequence: value.nextSequence(), at: now })
      value.requestWriterId(id)
      return true
    }
    const peer = value.peers.live.find((one) => one.id === id)
    return peer !== undefined && peer.fetched < asked.sequence && now - asked.at < LENDER_TIMEOUT_MS
  }
}
