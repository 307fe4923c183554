import type { HandoverFailure } from './events.ts'
import type { ReplicaSurvey } from './replica-survey.ts'
import { type ValuePeer, withFewestTries } from './value-peers.ts'
import type { ValueSync } from './value-sync.ts'
import { WriterIdRelease } from './writer-id-release.ts'

/**
 * The states of a handover, in their usual order. A local change or a lost peer can move the handover back to an
 * earlier state.
 */
type State =
  /** The CRDT type has its own protocol (as escrow does), and that protocol still has state to transfer. */
  | 'settling'
  /** Local updates are waiting to be assigned a writer id. */
  | 'publishing'
  /** No successor has confirmed the last local change. */
  | 'copying'
  /** This replica is durable, and is waiting for a durable successor to confirm the handover. */
  | 'copying-to-disk'
  /**
   * The replica is durable. An in-memory successor has confirmed the handover, but the replica is still looking for a
   * durable successor.
   */
  | 'seeking-disk'
  /** The data is safe, and the replica is transferring its writer ids to a successor. */
  | 'releasing'

/**
 * Hands the state of a closing replica to a peer that is not closing. A durable replica prefers a durable peer. A
 * peer's confirmation counts only if it comes after the close began. Without this rule, two replicas could close
 * together, each relying on the other.
 */
export class Handover {
  readonly #value: ValueSync
  readonly #search: ReplicaSurvey
  readonly #release: WriterIdRelease
  readonly #unconfirmed: () => string | undefined
  /** The sequence number of the last local change. */
  #changedAt: number
  #announced: string | undefined

  /** @param unconfirmed - Describes any state that the CRDT type's own protocol still has to hand over. */
  constructor(value: ValueSync, search: ReplicaSurvey, unconfirmed: () => string | undefined) {
    this.#unconfirmed = unconfirmed
    this.#value = value
    this.#search = search
    this.#release = new WriterIdRelease(value)
    this.#changedAt = search.since
    value.isClosing = true
  }

  /**
   * Describes how the handover would fail if it ended now. Undefined if the state is safe. Writer ids that have not
   * been transferred do not count as a failure.
   */
  get failure(): HandoverFailure | undefined {
    const detail = this.#unconfirmed()
    const peers = this.#value.peers.live.filter(({ canTakeOver, problem }) => canTakeOver && problem?.cause !== 'type')
    if (!this.#isConfirmed || detail !== undefined) return { reason: peers.length > 0 ? 'timeout' : 'no-peer', detail }
    if (!this.#needsDisk) return undefined
    return { reason: peers.some(({ isDurable }) => isDurable) ? 'timeout' : 'no-peer', detail, isInMemoryOnly: true }
  }

  /** Whether the search has finished without finding a replica that can take over. */
  get hasNoSuccessor(): boolean {
    return this.#search.isComplete && this.#successors.length === 0
  }

  /** The number of peers that cannot take over. The usual reason is that they are closing too. */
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
    const successors = this.#successors
    this.#announce(successors.map(({ replica }) => replica))
    const local = this.#localState
    // Releasing the writer ids is a local change, so it comes before the look at what the peers have confirmed.
    const isReleased = local === undefined && this.#release.step(successors, now)
    const durable = successors.filter(({ isDurable }) => isDurable)
    switch (local ?? this.#replicationState(durable)) {
      case 'settling':
        return this.#pushToAll(isPeriodic)
      case 'publishing':
        return false
      case 'copying':
        return this.#pushToOne(successors)
      case 'copying-to-disk':
        return this.#pushToOne(durable)
      case 'seeking-disk':
        this.#search.poll()
        return this.#search.isComplete && this.#awaitRelease(isReleased)
      case 'releasing':
        return this.#awaitRelease(isReleased)
    }
  }

  /**
   * Returns `'settling'` or `'publishing'` while this replica's contents can still change, and undefined afterwards.
   */
  get #localState(): State | undefined {
    if (this.#unconfirmed() !== undefined) return 'settling'
    return this.#value.replica.writerIds.hasDraft ? 'publishing' : undefined
  }

  /** @param durable - The durable successors. */
  #replicationState(durable: readonly ValuePeer[]): State {
    if (this.#isConfirmed) {
      if (!this.#needsDisk) return 'releasing'
      return durable.length > 0 ? 'copying-to-disk' : 'seeking-disk'
    }
    // an in-memory copy is better than none if the durable peers do not respond
    return this.#needsDisk && durable.some(({ tries }) => tries <= 1) ? 'copying-to-disk' : 'copying'
  }

  /**
   * Pushes the state to all peers. Some CRDT types need this, because their own handover protocol may involve any peer.
   */
  #pushToAll(isPeriodic: boolean): false {
    this.#search.poll()
    for (const peer of this.#search.found) if (isPeriodic || peer.confirmed < this.#changedAt) this.#value.push(peer)
    return false
  }

  #pushToOne(targets: readonly ValuePeer[]): false {
    const value = this.#value
    if (targets.every(({ tries }) => tries > 0)) this.#search.poll()
    if (targets.length > 0 && !targets.some((peer) => value.isExchanging(peer))) value.push(withFewestTries(targets))
    return false
  }

  #awaitRelease(isReleased: boolean): boolean {
    if (this.#value.replica.writerIds.holdsIds) this.#search.poll()
    return isReleased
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
