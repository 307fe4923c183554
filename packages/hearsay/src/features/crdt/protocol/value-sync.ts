import { DecodeError, encodeUtf8, HearsayError, randomUint48, SipHash } from 'hearsay-common'
import type { Env, PeerId } from '../../../core/env.ts'
import { sha256 } from '../../../core/sha256.ts'
import type { CrdtReplicatorEvent, ValueProblem } from './events.ts'
import {
  type CrdtReplicatorMessage,
  CRDT_TAGS,
  type ValueDelta,
  type ValueDigest,
  type ValueHeader,
  type ValueStatus,
  type ValueSummary,
} from './messages.ts'
import { PieceError } from './pieces.ts'
import type { CrdtReplicatorPorts, ValueJournal } from './ports.ts'
import type { UntypedReplica } from './types/replica.ts'
import { type ValuePeer, ValuePeers } from './value-peers.ts'

/**
 * How long to wait for an exchange before retrying it. The wait doubles with each try, because a large state may need
 * more time.
 */
const RETRY_MS = 1000
const MAX_RETRY_MS = 64_000
/** How long to wait for a delta while the connection stays up. The time is enough to transfer 8 MiB at 5 Mbit/s. */
const DELTA_TIMEOUT_MS = 15_000
/**
 * In strict mode, every Nth anti-entropy round sends a full summary instead of a hash. This constant is N. Hashes alone
 * are not enough, because a malicious member could craft a collision.
 */
const ROUNDS_PER_SUMMARY = 8
const HASH = new SipHash(new Uint8Array(16))
const NOTHING = new Uint8Array(0)

/** A call of {@link ValueSync.fetch}. */
interface Fetch {
  readonly since: number
  readonly isWanted: (peer: ValuePeer) => boolean
  readonly onDone: (hasCopy: boolean) => void
}

/** The services that the replicator provides to a {@link ValueSync}. */
export interface ValueSyncSetup {
  readonly env: Env<CrdtReplicatorMessage, CrdtReplicatorEvent>
  readonly ports: CrdtReplicatorPorts
  readonly name: string
  readonly replica: UntypedReplica
  readonly journal: ValueJournal | undefined
  /** Called after a peer's delta has changed the state. */
  onRemoteChange(): void
  /** Appends the pending batch of local deltas to the journal. */
  flush(): void
}

/**
 * Syncs one replica with its peers. Each response echoes the request's sequence number, which shows how up to date the
 * peer is.
 */
export class ValueSync {
  readonly name: string
  readonly replica: UntypedReplica
  readonly peers: ValuePeers
  /** The rendezvous key of the value. Nodes use it to find the value's other replicas. */
  readonly interest: Uint8Array
  isSynced = false
  /** Whether this replica has synced enough to know which other replicas have spare writer ids. */
  knowsLenders = false
  isClosing = false
  /** Whether peers are asked to confirm the deltas that they receive in an exchange. */
  needsConfirmations = false
  /**
   * The highest sequence number that a successor has confirmed. A successor is a peer that can take over this replica's
   * state.
   */
  handedOver = 0
  /** Like `handedOver`, but counts only durable peers. */
  handedOverToDisk = 0
  /** The sequence number of the last request that fetched a synced peer's full state. */
  pulledFromSynced = 0
  /** The size of the last summary, in bytes. */
  summaryBytes = 0
  readonly #setup: ValueSyncSetup
  /**
   * The first sequence number. It is random, so that a late response to an earlier replica on this node cannot match a
   * new request.
   */
  readonly #firstSequence: number
  /** The calls of {@link fetch} that are in progress. */
  readonly #fetches = new Map<PeerId, Fetch>()
  /** The synced peers that this replica has heard from during its first sync. */
  readonly #seenSynced = new Set<PeerId>()
  /** The members whose stored copies this replica has got during its first sync. */
  readonly #storedOn = new Set<PeerId>()
  #sequence: number
  #hash: number | undefined
  #rounds = 0
  #hasEqualedSyncedPeer = false

  constructor(setup: ValueSyncSetup) {
    this.#setup = setup
    this.name = setup.name
    this.replica = setup.replica
    this.peers = new ValuePeers(setup.ports)
    this.interest = sha256(encodeUtf8(`value ${setup.name}`))
    this.#firstSequence = randomUint48(() => setup.env.random())
    this.#sequence = this.#firstSequence
  }

  /** Whether the replica stores its state on disk, and the disk is working. */
  get isDurable(): boolean {
    return this.#setup.journal?.hasFailed === false
  }

  /** Whether this replica knows a synced peer, but has not yet received state from any synced peer. */
  get lacksSyncedState(): boolean {
    if (this.isSynced || this.#hasEqualedSyncedPeer || this.pulledFromSynced > 0) return false
    return this.#seenSynced.size > 0 && ![...this.#seenSynced].some((peer) => this.#storedOn.has(peer))
  }

  /** Returns the sequence number for the next request. The numbers strictly increase. */
  nextSequence(): number {
    return ++this.#sequence
  }

  /** Call after a local change. */
  invalidate(): void {
    this.#hash = undefined
  }

  /**
   * Merges a delta and ignores errors. If the merge fails, anti-entropy will hit the same error later and report it.
   */
  tryMerge(delta: Uint8Array, relay?: PeerId): void {
    // a relay has verified the signature, but it may not know the type, and so cannot check the content
    const sender = relay === undefined ? undefined : this.#setup.ports.members.nameOf(relay)
    problemOf(
      () => this.#merge(delta, true),
      (author) => author === sender && this.#reportForgery(sender),
    )
  }

  /** Merges a row of another folder. Returns the reason if it is rejected. */
  mergeSaved(delta: Uint8Array): string | undefined {
    const merge = (): void => this.#merge(delta)
    return problemOf(merge, () => {})?.reason
  }

  /** Records that the replica has a member's stored copies. It then lacks nothing if that member closes the value. */
  onStoredCopiesOf(member: PeerId): void {
    if (!this.isSynced) this.#storedOn.add(member)
  }

  /** Starts a round of anti-entropy. */
  compare(peer: PeerId): void {
    if (this.#setup.ports.signatures && ++this.#rounds % ROUNDS_PER_SUMMARY === 0) this.#sendSummary(peer, false)
    else this.#sendDigest(peer, {})
  }

  /** Asks a member whether it has opened the value, and whether its state equals this node's. */
  query(peer: PeerId): void {
    this.#sendDigest(peer, { request: this.nextSequence(), isQuery: true })
  }

  /** Fetches a peer's updates, unless an exchange with the peer is in progress. */
  pull(peer: ValuePeer): void {
    if (this.#beginExchange(peer) && !this.#expectsDelta(peer)) this.#requestDelta(peer, false)
  }

  /**
   * Fetches the state of a member that may not have the value open. `onDone` gets whether the state has arrived from a
   * replica that `isWanted` accepts. It is not called if the member does not respond.
   */
  fetch(peer: PeerId, isWanted: Fetch['isWanted'], onDone: Fetch['onDone']): void {
    this.#fetches.set(peer, { since: this.#sequence, isWanted, onDone })
    this.query(peer)
  }

  #stepFetch(id: PeerId, peer: ValuePeer | undefined): void {
    const fetch = this.#fetches.get(id)
    if (fetch === undefined || (peer !== undefined && peer.responded <= fetch.since)) return
    const hasCopy = peer !== undefined && fetch.isWanted(peer)
    if (hasCopy && peer.problem === undefined && peer.pulled <= fetch.since) return this.pull(peer)
    this.#fetches.delete(id)
    fetch.onDone(hasCopy)
  }

  /** Asks a member to lend a writer id. The flag `hasDraft` expresses that request. */
  requestWriterId(peer: PeerId): void {
    this.#sendSummary(peer, false, true)
  }

  /**
   * Syncs again with the peers that last synced while this replica had unpublished updates. Call it after publishing
   * those updates.
   */
  announceDraft(): void {
    for (const peer of this.peers.live) {
      if (peer.awaitsDraft) this.compare(peer.id)
      peer.awaitsDraft = false
    }
  }

  /**
   * Asks a peer to fetch and confirm this replica's state. Does nothing if an exchange with that peer is in progress.
   */
  push(peer: ValuePeer): void {
    if (this.#beginExchange(peer)) this.#sendDigest(peer.id, { request: this.nextSequence() })
  }

  /** Returns whether an exchange with a peer is in progress and not overdue. */
  isExchanging(peer: ValuePeer): boolean {
    return this.#setup.env.now() < peer.retryAt
  }

  onMessage(from: PeerId, message: CrdtReplicatorMessage): void {
    if (message.tag === CRDT_TAGS.notOpen) {
      this.peers.onNotOpen(from)
      return this.#stepFetch(from, undefined)
    }
    const peer = this.peers.update(from, message)
    if (message.kind !== this.replica.kind) return this.#onOtherKind(peer, message)
    if (message.isSynced && !this.isSynced) this.#seenSynced.add(from)
    const handle = (): void => {
      if (message.tag === CRDT_TAGS.digest) this.#onDigest(peer, message)
      else if (message.tag === CRDT_TAGS.status) this.#onStatus(peer, message)
      else if (message.tag === CRDT_TAGS.summary) this.#onSummary(peer, message)
      else this.#onDelta(peer, message)
    }
    const problem = problemOf(handle, () => this.#reportForgery(this.#setup.ports.members.nameOf(from)))
    if (problem !== undefined) this.#reject(peer, problem)
    this.#stepFetch(from, peer)
  }

  /** The hash of the summary. Equal states have equal hashes. */
  get #summaryHash(): number {
    if (this.#hash === undefined) this.#summarize()
    return this.#hash as number
  }

  get #header(): ValueHeader {
    const { name, replica, isSynced } = this
    const canTakeOver = !this.isClosing && this.#setup.journal?.hasFailed !== true
    return {
      name,
      kind: replica.kind,
      replica: replica.replica,
      isSynced,
      canTakeOver,
      isDurable: this.isDurable,
      hasDraft: replica.writerIds.hasDraft,
    }
  }

  #merge(delta: Uint8Array, isBestEffort = false): void {
    if (this.#setup.ports.signatures && this.isDurable) this.#setup.flush() // the delta may refer to unsaved pieces
    if (delta.length === 0 || !this.replica.receive(delta, isBestEffort)) return
    this.invalidate()
    this.#setup.journal?.append(delta, this.replica)
    this.#setup.onRemoteChange()
  }

  #reportForgery(sender: string | undefined): void {
    this.#setup.ports.signatures?.reportForgery(sender, 'CRDT update')
  }

  #summarize(): Uint8Array {
    const summary = this.replica.summary()
    this.summaryBytes = summary.length
    this.#hash ??= HASH.hash48(summary)
    return summary
  }

  /**
   * Validates a sequence number that a peer echoed back. Returns the number if this replica issued it, and 0 otherwise.
   */
  #own(sequence: number): number {
    return sequence > this.#firstSequence && sequence <= this.#sequence ? sequence : 0
  }

  #beginExchange(peer: ValuePeer): boolean {
    if (this.isExchanging(peer)) return false
    peer.retryAt = this.#setup.env.now() + Math.min(RETRY_MS << Math.min(peer.tries++, 8), MAX_RETRY_MS)
    return true
  }

  /**
   * Handles a message from a peer whose value has a different CRDT type. Sends a response, so that both nodes report
   * the mismatch.
   */
  #onOtherKind(peer: ValuePeer, { tag, kind, request }: ValueDigest | ValueStatus | ValueSummary | ValueDelta): void {
    if (tag === CRDT_TAGS.status) peer.responded = Math.max(peer.responded, this.#own(request))
    else this.#sendDiffers(peer.id, request)
    this.#reject(peer, {
      cause: 'type',
      reason: `the peer has it open as ${kind}, but this node as ${this.replica.kind}`,
    })
  }

  #onDigest(peer: ValuePeer, digest: ValueDigest): void {
    const { hash, request, isQuery, isReply } = digest
    if (hash === this.#summaryHash) {
      this.#hasEqualedSyncedPeer ||= digest.isSynced
      peer.problem = undefined
      peer.awaitsDraft = this.replica.writerIds.hasDraft
      this.#confirm(peer.id, request, true)
    } else if (isQuery) this.#sendDiffers(peer.id, request)
    else if (this.#expectsDelta(peer)) {
      if (request >= (peer.deferredDigest?.request ?? 0)) peer.deferredDigest = digest
    } else if (request !== 0 || !this.#isReceivingFirstState) this.#requestDelta(peer, isReply)
  }

  /**
   * Whether this replica is already receiving its initial state from a peer. Asking a second peer now would transfer
   * the whole state twice.
   */
  get #isReceivingFirstState(): boolean {
    return !this.isSynced && this.peers.live.some((peer) => this.#expectsDelta(peer))
  }

  #expectsDelta(peer: ValuePeer): boolean {
    return this.#setup.env.now() < peer.expectsDeltaUntil
  }

  #requestDelta(peer: ValuePeer, isReply: boolean): void {
    peer.expectsDeltaUntil = this.#setup.env.now() + DELTA_TIMEOUT_MS
    this.#sendSummary(peer.id, isReply)
  }

  #onStatus(peer: ValuePeer, { request, hasMerged, isEqual, isSynced, canTakeOver }: ValueStatus): void {
    const sequence = this.#own(request)
    peer.onResponse(sequence, canTakeOver)
    if (sequence === 0 || !hasMerged) return
    peer.confirmed = Math.max(peer.confirmed, sequence)
    if (canTakeOver) this.handedOver = Math.max(this.handedOver, sequence)
    if (canTakeOver && peer.isDurable) this.handedOverToDisk = Math.max(this.handedOverToDisk, sequence)
    if (isEqual) this.#onPulled(peer, sequence, isSynced)
    peer.endExchange()
  }

  #onSummary(peer: ValuePeer, { hash, request: respondsTo, isReply, bytes: summary }: ValueSummary): void {
    if (peer.hasDraft) this.replica.writerIds.lend(peer.replica)
    peer.awaitsDraft = this.replica.writerIds.hasDraft
    const isEqual = hash === this.#summaryHash && this.#setup.ports.signatures === undefined
    const bytes = (isEqual ? undefined : this.replica.since(summary)) ?? NOTHING
    const request = this.needsConfirmations ? this.nextSequence() : 0
    const delta = { hash: this.#summaryHash, respondsTo, request, isReply, bytes }
    this.#send(peer.id, { tag: CRDT_TAGS.delta, ...this.#header, ...delta })
  }

  #onDelta(peer: ValuePeer, { hash, respondsTo, request, isReply, canTakeOver, isSynced, bytes }: ValueDelta): void {
    const { deferredDigest } = peer
    peer.expectsDeltaUntil = 0
    peer.deferredDigest = undefined
    this.#merge(bytes)
    if (this.#own(respondsTo) === 0) return // it was computed for another replica, and may be incomplete for this one
    peer.onResponse(respondsTo, canTakeOver)
    this.#onPulled(peer, respondsTo, isSynced)
    peer.fetched = Math.max(peer.fetched, respondsTo)
    peer.endExchange()
    const isEqual = hash === this.#summaryHash
    this.#confirm(peer.id, request, isEqual)
    if (!isReply && !isEqual) this.#sendDigest(peer.id, { isReply: true })
    if (deferredDigest !== undefined) this.#onDigest(peer, deferredDigest)
  }

  #onPulled(peer: ValuePeer, sequence: number, isSynced: boolean): void {
    if (isSynced) this.pulledFromSynced = Math.max(this.pulledFromSynced, sequence)
    peer.pulled = Math.max(peer.pulled, sequence)
    peer.isDraftMissing = peer.hasDraft
    peer.problem = undefined
  }

  /** Sends a confirmation. A durable replica confirms state only after writing it to disk. */
  #confirm(to: PeerId, request: number, isEqual: boolean): void {
    if (request === 0) return
    const { journal } = this.#setup
    const { isSynced, hasDraft } = this.#header // they describe the state that was compared
    const send = (): void =>
      this.#send(to, {
        tag: CRDT_TAGS.status,
        ...this.#header,
        isSynced,
        hasDraft,
        request,
        hasMerged: true,
        isEqual,
      })
    if (journal === undefined) return send()
    this.#setup.flush()
    journal.whenSaved(send)
  }

  #reject(peer: ValuePeer, problem: Omit<ValueProblem, 'peer'>): void {
    peer.problem = { ...problem, peer: peer.id }
    this.#setup.env.emit({ type: 'value-rejected', name: this.name, ...peer.problem })
  }

  #sendDigest(to: PeerId, fields: Partial<Pick<ValueDigest, 'request' | 'isQuery' | 'isReply'>>): void {
    const { request = 0, isQuery = false, isReply = false } = fields
    this.#send(to, { tag: CRDT_TAGS.digest, ...this.#header, hash: this.#summaryHash, request, isQuery, isReply })
  }

  #sendDiffers(to: PeerId, request: number): void {
    this.#send(to, { tag: CRDT_TAGS.status, ...this.#header, request, hasMerged: false, isEqual: false })
  }

  #sendSummary(to: PeerId, isReply: boolean, hasDraft = this.replica.writerIds.hasDraft): void {
    const bytes = this.#summarize()
    const summary = { hash: this.#summaryHash, request: this.nextSequence(), isReply, hasDraft, bytes }
    this.#send(to, { tag: CRDT_TAGS.summary, ...this.#header, ...summary })
  }

  #send(to: PeerId, message: CrdtReplicatorMessage): void {
    this.#setup.env.send(to, message, 'connection')
  }
}

/**
 * Runs `action`, and catches errors caused by a malformed, oversized or forged state. Returns a description of the
 * problem, if any.
 */
function problemOf(action: () => void, onForgery: (author: string) => void): Omit<ValueProblem, 'peer'> | undefined {
  try {
    action()
    return undefined
  } catch (error) {
    if (error instanceof PieceError && error.isForgery) onForgery(error.author)
    if (error instanceof PieceError) return { cause: 'signature', reason: error.message }
    if (error instanceof DecodeError) return { cause: 'malformed', reason: error.message }
    if (error instanceof HearsayError && error.code === 'ERR_TOO_LARGE') return { cause: 'size', reason: error.message }
    throw error
  }
}
