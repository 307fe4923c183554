import type { HandoverFailure } from './events.ts'
import type { PeerSearch } from './peer-search.ts'
import { leastTried, type ValuePeer } from './value-peers.ts'
import type { ValueSync } from './value-sync.ts'
import { WriterIdRelease } from './writer-id-release.ts'

/**
 * Hands the state of a closing replica to a peer. Only a confirmation of a request that was sent after the closing began
 * counts, and only from a peer that is not closing. Two replicas that close together can therefore not rely on each other.
 */
export class Handover {
  readonly #value: ValueSync
  readonly #search: PeerSearch
  readonly #release: WriterIdRelease
  readonly #unconfirmed: () => string | undefined
  /** The sequence number of the last local change. Later remote changes are the responsibility of their senders. */
  #changedAt: number
  #announced: string | undefined

  /** @param unconfirmed - Describes what the type's own protocol has not handed over yet. */
  constructor(value: ValueSync, search: PeerSearch, unconfirmed: () => string | undefined) {
    this.#unconfirmed = unconfirmed
    this.#value = value
    this.#search = search
    this.#release = new WriterIdRelease(value)
    this.#changedAt = search.since
    value.isClosing = true
  }

  /** What to report if the handover ends now, or undefined if it only waits for the sake of writer ids. */
  get failure(): HandoverFailure | undefined {
    if (this.#isConfirmed && this.#unconfirmed() === undefined) return undefined
    const hasPeer = this.#value.peers.live.some(({ canTakeOver, problem }) => canTakeOver && problem?.cause !== 'type')
    const reason = hasPeer ? 'timeout' : 'no-peer'
    return { reason, detail: this.#unconfirmed() }
  }

  /** Whether all replicas have been found, and none of them can take over. */
  get hasNoSuccessor(): boolean {
    return this.#search.isComplete && this.#successors.length === 0
  }

  /** The number of peers that cannot take over, mostly because they are closing as well. */
  get closingPeers(): number {
    return this.#search.found.length - this.#successors.length
  }

  onLocalChange(): void {
    this.#changedAt = this.#value.nextSequence()
  }

  /**
   * Sends the next requests. Returns whether the handover is complete.
   * @param isPeriodic - Whether a timer caused the call, rather than a message.
   */
  step(isPeriodic: boolean, now: number): boolean {
    const value = this.#value
    const successors = this.#successors
    this.#announce(successors.map(({ replica }) => replica))
    if (this.#unconfirmed() !== undefined) {
      // the type's protocol may need any peer, and the broadcast tree may not reach this node yet
      this.#search.poll()
      for (const peer of this.#search.found) if (isPeriodic || peer.confirmed < this.#changedAt) value.push(peer)
      return false
    }
    if (value.replica.writerIds.hasDraft) return false
    const isReleased = this.#release.step(successors, now)
    if (this.#isConfirmed) {
      if (value.replica.writerIds.holdsIds) this.#search.poll()
      return isReleased
    }
    if (successors.every(({ tries }) => tries > 0)) this.#search.poll()
    if (successors.length > 0 && !successors.some((peer) => value.isExchanging(peer)))
      value.push(leastTried(successors))
    return false
  }

  get #isConfirmed(): boolean {
    const { replica, handedOver } = this.#value
    return !replica.writerIds.hasDraft && (replica.isEmpty || handedOver > this.#changedAt)
  }

  get #successors(): ValuePeer[] {
    return this.#search.found.filter(({ canTakeOver }) => canTakeOver)
  }

  #announce(successors: readonly string[]): void {
    const announced = JSON.stringify(successors)
    if (announced === this.#announced) return
    this.#announced = announced
    this.#value.replica.hooks.onClose?.(successors)
  }
}
