import type { Env, PeerId } from '../../../../core/env.ts'
import type { Bandwidth } from './bandwidth.ts'
import { type Confirmation, STORE_TAGS, type StoreMessage } from './messages.ts'

/** A request fails if the peer has sent nothing for this long. */
const TIMEOUT_MS = 5000

interface PendingPull {
  readonly peer: PeerId
  readonly callback: (isStored: boolean) => void
  activeAt: number
}

/** Asks peers to fetch all of this replica's records, and waits for confirmation that the records are stored. */
export class PullRequests {
  readonly #env: Env<StoreMessage>
  readonly #bandwidth: Bandwidth
  readonly #timer: number
  readonly #pending = new Map<number, PendingPull>()

  /** @param timer - A timer kind. When a timer of this kind fires, the owner must call {@link onTimer}. */
  constructor(env: Env<StoreMessage>, bandwidth: Bandwidth, timer: number) {
    this.#env = env
    this.#bandwidth = bandwidth
    this.#timer = timer
  }

  /**
   * Asks a peer to fetch this replica's records. Calls `callback` with true once the peer has stored the records
   * durably. The request covers only writes that are already durable on this node.
   */
  request(peer: PeerId, callback: (isStored: boolean) => void): void {
    const requestId = this.#env.random()
    this.#pending.set(requestId, { peer, callback, activeAt: this.#env.now() })
    this.#env.setTimer(TIMEOUT_MS, this.#timer, requestId)
    this.#bandwidth.send(peer, { tag: STORE_TAGS.pull, requestId })
  }

  onPulled(from: PeerId, { requestId, isStored }: Confirmation): void {
    if (this.#pending.get(requestId)?.peer === from) this.#settle(requestId, isStored)
  }

  /**
   * Restarts the timeout of this node's pull requests to a peer. Call it whenever a comparison request arrives from
   * that peer.
   */
  onActivity(peer: PeerId): void {
    for (const pending of this.#pending.values()) if (pending.peer === peer) pending.activeAt = this.#env.now()
  }

  onPeerLost(peer: PeerId): void {
    for (const [requestId, pending] of [...this.#pending]) if (pending.peer === peer) this.#settle(requestId, false)
  }

  onTimer(requestId: number): void {
    const pending = this.#pending.get(requestId)
    if (pending === undefined) return
    const leftMs = pending.activeAt + TIMEOUT_MS - this.#env.now()
    if (leftMs >= 1) this.#env.setTimer(leftMs, this.#timer, requestId)
    else this.#settle(requestId, false)
  }

  #settle(requestId: number, isStored: boolean): void {
    const pending = this.#pending.get(requestId)
    this.#pending.delete(requestId)
    pending?.callback(isStored)
  }
}
