import type { PeerId } from '../../../core/env.ts'
import type { Change } from './record-table.ts'

/** A write that is waiting for acknowledgments from peers. */
interface AckWaiter {
  readonly keys: readonly string[]
  /** The number of peers that must acknowledge it. */
  readonly others: number
  readonly peers: Set<PeerId>
  /** The number of the last comparison that started before the write, and so cannot confirm it. */
  readonly after: number
  readonly callback: () => void
  /** The id of the push that requested acknowledgments, or 0 if there was none. */
  requestId: number
}

/** The acknowledgments that a push requests. */
export interface AckRequest {
  /** The id that acknowledgments must echo, or 0 if none are requested. */
  readonly requestId: number
  /** The number of peers that should acknowledge. */
  readonly others: number
}

/**
 * Tracks writes that wait for replication. The push of a write asks some peers to acknowledge it. As a fallback, a
 * later comparison also counts as an acknowledgment if it shows that the peer lacks none of the written keys.
 */
export class ReplicationAcks {
  readonly #waiting = new Set<AckWaiter>()
  /** Waiters whose writes have not been pushed yet. */
  #fresh: AckWaiter[] = []
  #comparisons = 0

  get isAwaited(): boolean {
    return this.#waiting.size > 0
  }

  /**
   * @param keys - The written keys, already durable locally.
   * @param callback - Called once, when `others` peers have the writes or newer versions.
   * @returns A function that cancels the wait.
   */
  wait(keys: readonly string[], others: number, callback: () => void): () => void {
    const waiting: AckWaiter = { keys, others, peers: new Set(), after: this.#comparisons, callback, requestId: 0 }
    this.#waiting.add(waiting)
    this.#fresh.push(waiting)
    return () => void this.#waiting.delete(waiting)
  }

  /** Returns the acknowledgments that an outgoing push of these changes should request. */
  requestAcks(changes: readonly Change[], requestId: number): AckRequest {
    if (this.#fresh.length === 0) return { requestId: 0, others: 0 }
    const keys = new Set(changes.map(({ key }) => key))
    const primary = this.#fresh.filter((waiting) => waiting.keys.every((key) => keys.has(key)))
    this.#fresh = []
    for (const waiting of primary) waiting.requestId = requestId
    return { requestId, others: Math.max(0, ...primary.map(({ others }) => others)) }
  }

  /** Records a peer's acknowledgment that a push is durable. */
  onAck(peer: PeerId, requestId: number): void {
    for (const waiting of this.#waiting)
      if (requestId !== 0 && waiting.requestId === requestId) this.#count(waiting, peer)
  }

  /** Records the start of a comparison and returns its number. */
  begin(): number {
    return ++this.#comparisons
  }

  /** Records the result of a comparison. `lacking` holds the keys whose local records the peer does not have. */
  compared(peer: PeerId, comparison: number, lacking: ReadonlySet<string>): void {
    for (const waiting of this.#waiting)
      if (comparison > waiting.after && !waiting.keys.some((key) => lacking.has(key))) this.#count(waiting, peer)
  }

  #count(waiting: AckWaiter, peer: PeerId): void {
    if (waiting.peers.add(peer).size < waiting.others) return
    this.#waiting.delete(waiting)
    waiting.callback()
  }
}
