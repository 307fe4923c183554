import type { HandoverFailure } from './events.ts'
import type { ReplicaSurvey } from './replica-survey.ts'
import { leastTried, type ValuePeer } from './value-peers.ts'
import type { ValueSync } from './value-sync.ts'
import { WriterIdRelease } from './writer-id-release.ts'

/**
 * Hands the state of a closing replica to a peer. Only a confirmation of a request that was sent after the closing began
 * counts, and only from a peer that is not closing. Two replicas that close together can therefore not rely on each other.
 * A durable replica needs the confirmation of a durable peer. If there is none, it hands over to an in-memory peer, and
 * reports that.
 */
export class Handover {
  readonly #value: ValueSync
  readonly #search: ReplicaSurvey
  readonly #release: WriterIdRelease
  readonly #unconfirmed: () => string | undefined
  /** The sequence number of the last local change. Later remote changes are the responsibility of their senders. */
  #changedAt: number
  #announced: string | undefined

  /** @param unconfirmed - Describes what the type's own protocol has not handed over yet. */
  constructor(value: ValueSync, search: ReplicaSurvey, unconfirmed: () => string | undefined) {
    this.#unconfirmed = unconfirmed
    this.#value = value
    this.#search = search
    this.#release = new WriterIdRelease(value)
    this.#changedAt = search.since
    value.isClosing = true
  }

  /** What to report if the handover ends now, or undefined if it only waits for the sake of writer ids. */
  get failure(): HandoverFailure | undefined {
    const detail = this.#unconfirmed()
    const peers = this.#value.peers.live.filter(({ canTakeOver, problem }) => canTakeOver && problem?.cause !== 'type')
    if (!this.#isConfirmed || detail !== undefined) return { reason: peers.length > 0 ? 'timeout' : 'no-peer', detail }
    if (!this.#needsDisk) return undefined
    return { reason: peers.some(({ isDurable }) => isDurable) ? 'timeout' : 'no-peer', detail, isInMemoryOnly: true }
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
   * Sends the next requests. Returns whether the handover has ended; see {@link failure} for its outcome.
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
    const durable = this.#needsDisk ? successors.filter(({ isDurable }) => isDurable) : []
    if (this.#isConfirmed && durable.length === 0) {
      if (this.#needsDisk) this.#search.poll()
      if (this.#needsDisk && !this.#search.isComplete) return false
      if (value.replica.writerIds.holdsIds) this.#search.poll()
      return isReleased
    }
    // an in-memory copy is better than none if the durable peers do not respond
    const prefersDisk = durable.length > 0 && (this.#isConfirmed || durable.some(({ tries }) => tries <= 1))
    const targets = prefersDisk ? durable : successors
    if (targets.every(({ tries }) => tries > 0)) this.#search.poll()
    if (targets.length > 0 && !targets.some((peer) => value.isExchanging(peer))) value.push(leastTried(targets))
    return false
  }

  get #isConfirmed(): boolean {
    const { replica, handedOver } = this.#value
    return !replica.writerIds.hasDraft && (replica.isEmpty || handedOver > this.#changedAt)
  }

  get #needsDisk(): boolean {
    const { isDurable, replica, handedOverToDisk } = this.#value
    return isDurable && !replica.isEmpty && handedOverToDisk <= this.#changedAt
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
