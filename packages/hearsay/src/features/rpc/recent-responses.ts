import type { PeerId } from '../../core/env.ts'
import type { Host } from '../../host/host.ts'
import type { Outbox } from './outbox.ts'
import { RPC_TAGS } from './protocol.ts'

/** After this time, a sent response is assumed to have reached the caller. */
const RECENT_MS = 60_000

interface LastResponse {
  readonly method: string
  readonly at: number
  /** The ids of the unanswered `flush` messages that were sent after this response. Unset until the first `flush`. */
  flushes?: Set<number>
}

/** Tracks the last response to each caller, so that a leaving node can check that all responses have arrived. */
export class RecentResponses {
  readonly #host: Pick<Host, 'now'>
  readonly #outbox: Outbox
  readonly #callers = new Map<PeerId, LastResponse>()
  #lastId = 0

  constructor(host: Pick<Host, 'now'>, outbox: Outbox) {
    this.#host = host
    this.#outbox = outbox
  }

  /** The method names of the responses that are not yet confirmed as delivered. Call {@link flush} first. */
  get unconfirmed(): string[] {
    return [...this.#callers.values()].map(({ method }) => method)
  }

  add(peer: PeerId, method: string): void {
    if (method.startsWith('hearsay.') && method.endsWith('.describe')) return // a lost report must not delay a leave
    this.#callers.set(peer, { method, at: this.#host.now() })
  }

  delete(peer: PeerId): void {
    this.#callers.delete(peer)
  }

  /**
   * Asks each recent RPC caller to confirm that it received the last response. No caller is asked twice. Returns
   * whether all callers have confirmed.
   */
  flush(): boolean {
    for (const [peer, response] of this.#callers) {
      if (response.flushes !== undefined) continue
      if (this.#host.now() - response.at > RECENT_MS) this.#callers.delete(peer)
      else response.flushes = new Set([this.#send(peer, false), this.#send(peer, true)])
    }
    return this.#callers.size === 0
  }

  onFlushed(peer: PeerId, id: number): void {
    const flushes = this.#callers.get(peer)?.flushes
    if (flushes?.delete(id) === true && flushes.size === 0) this.#callers.delete(peer)
  }

  #send(peer: PeerId, isLarge: boolean): number {
    this.#outbox.send(peer, { tag: RPC_TAGS.flush, id: ++this.#lastId, isLarge })
    return this.#lastId
  }
}
