import type { ValuePeer } from './value-peers.ts'
import type { ValueSync } from './value-sync.ts'

/**
 * How long a closing replica waits to transfer its writer ids. If the wait times out, the state grows by a few bytes,
 * but no data is lost.
 */
const TIMEOUT_MS = 1000

/**
 * Transfers a closing replica's writer ids to a successor. The transfer includes ids that the replica inherited from
 * other closing peers.
 */
export class WriterIdRelease {
  readonly #value: ValueSync
  readonly #since: number
  /** The peers that may have chosen this replica as their successor. */
  readonly #closingPeers: ValuePeer[]
  #transfer: { readonly to: ValuePeer; readonly sequence: number } | undefined
  #expiresAt: number | undefined

  constructor(value: ValueSync) {
    this.#value = value
    this.#since = value.nextSequence()
    const { isEnabled } = value.replica.writerIds
    this.#closingPeers = value.peers.live.filter(({ replica, canTakeOver }) => isEnabled && replica && !canTakeOver)
  }

  /** Sends the pending requests of the release. Returns true once the release has finished or timed out. */
  step(successors: readonly ValuePeer[], now: number): boolean {
    const value = this.#value
    const { writerIds } = value.replica
    const to = successors.find(({ isSynced }) => isSynced) ?? successors[0]
    if (writerIds.holdsIds && to !== undefined) {
      writerIds.release(to.replica)
      this.#transfer = { to, sequence: value.nextSequence() }
      this.#expiresAt = undefined
    }
    this.#expiresAt ??= now + TIMEOUT_MS
    if (now >= this.#expiresAt) return true
    const { live } = value.peers
    const unheard = this.#closingPeers.filter((peer) => live.includes(peer) && peer.pulled < this.#since)
    for (const peer of unheard) value.pull(peer)
    const transfer = this.#transfer
    const isInTransit =
      transfer !== undefined && live.includes(transfer.to) && transfer.to.confirmed < transfer.sequence
    if (isInTransit) value.push(transfer.to)
    return !writerIds.holdsIds && !isInTransit && unheard.length === 0
  }
}
