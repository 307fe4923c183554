import { toHex } from 'hearsay-common'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LayerEvent, RuntimeEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { PeerDiscovery, MembershipEvent, PeersFoundEvent } from '../../../core/ports.ts'
import { ChunkHashes } from './chunk-hashes.ts'
import type { PayloadsEvent } from './events.ts'
import { decodeManifest, encodeManifest, type Manifest, type Sha256 } from './manifest.ts'
import { PAYLOADS_TAGS, type PayloadsMessage, type Part, type PartsBitfield } from './messages.ts'
import { type TransferOptions, transferOptions } from './options.ts'
import type { PartSource, PartStore } from './part-store.ts'
import type { TransferPeer } from './transfer-peer.ts'
import { Transfer } from './transfer.ts'
import { Uploads } from './uploads.ts'

const TIMER = { announce: 0, poll: 1 } as const

/** Counters of the payload transfer layer, for metrics. */
export interface TransferCounters {
  partsSent: number
  partsReceived: number
  /** The number of received parts that were duplicates or were not needed. */
  unwanted: number
  /** Parts that failed verification. */
  bad: number
  /** Parts whose request timed out. */
  stalled: number
}

/**
 * BitTorrent-style transfer of large payloads (Cohen, "Incentives Build Robustness in BitTorrent", 2003).
 *
 * A payload is split into parts. A node fetches each part once, from any peer that has it, and verifies its hash. The
 * node serves finished parts while it is still fetching the rest. Peers find each other by the payload's id.
 */
export class PayloadExchange implements Layer<PayloadsMessage> {
  readonly eventTypes: readonly string[] = ['peers-found', 'member-gone']
  readonly #env: Env<PayloadsMessage>
  readonly #tracker: PeerDiscovery
  readonly #sha256: Sha256
  readonly #options: TransferOptions
  readonly #transfers = new Map<string, Transfer>()
  /** Ids of the payloads whose manifest is being looked up. */
  readonly #lookups = new Map<string, Uint8Array>()
  readonly #uploads: Uploads
  readonly #counters: TransferCounters = { partsSent: 0, partsReceived: 0, unwanted: 0, bad: 0, stalled: 0 }
  #isAnnounceScheduled = false
  #isPollScheduled = false

  /** @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid. */
  constructor(
    env: Env<PayloadsMessage>,
    tracker: PeerDiscovery,
    sha256: Sha256,
    options: Partial<TransferOptions> = {},
  ) {
    this.#env = env
    this.#tracker = tracker
    this.#sha256 = sha256
    this.#options = transferOptions(options)
    this.#uploads = new Uploads((to, { id }, part, bytes) => {
      this.#counters.partsSent++
      this.#send(to, { tag: PAYLOADS_TAGS.part, id, part, bytes })
    })
  }

  get counters(): Readonly<TransferCounters> {
    return this.#counters
  }

  /** Whether a peer is fetching one of this node's complete payloads. */
  get isUploading(): boolean {
    return [...this.#transfers.values()].some(
      ({ have, peers }) => have.isComplete && [...peers.values()].some(({ has }) => !has.isComplete),
    )
  }

  /** Searches for a payload's manifest. The search ends when the manifest is found or {@link close} is called. */
  lookUp(id: Uint8Array): void {
    this.#lookups.set(toHex(id), id)
    this.#tracker.lookup(id)
    this.#schedulePoll()
  }

  /**
   * Starts serving a complete payload. A payload may have only one transfer at a time.
   *
   * @param hashes - The concatenated hashes of all chunks.
   * @throws {RangeError} If `maxTransfers` is exceeded.
   */
  offer(manifest: Manifest, hashes: Uint8Array, source: PartSource): void {
    const transfer = this.#begin(manifest, source, undefined, hashes)
    transfer.complete()
    this.#tracker.register(transfer.id)
  }

  /**
   * Fetches a payload. Meanwhile, other members can fetch the parts that have already arrived.
   *
   * @throws {RangeError} If `maxTransfers` is exceeded.
   */
  fetch(manifest: Manifest, store: PartStore): void {
    const transfer = this.#begin(manifest, store, store)
    this.#tracker.register(transfer.id)
    this.#schedulePoll()
    if (transfer.hashes.isComplete) this.#resume(transfer) // an empty payload has no hashes to fetch
  }

  /** Stops serving, fetching or looking up a payload. */
  close(key: string): void {
    this.#lookups.delete(key)
    const transfer = this.#transfers.get(key)
    if (transfer === undefined) return
    this.#transfers.delete(key)
    this.#tracker.leave(transfer.id)
    for (const peer of transfer.peers.keys()) this.#sendEndExchange(peer, transfer.id)
  }

  start(): void {}

  onMessage(from: PeerId, message: PayloadsMessage): void {
    if (!this.#tracker.includes(from)) return
    if (message.tag === PAYLOADS_TAGS.manifest) return this.#onManifest(message.bytes)
    const transfer = this.#transfers.get(toHex(message.id))
    if (message.tag === PAYLOADS_TAGS.end) return transfer && this.#removePeer(transfer, from)
    if (transfer === undefined) return this.#sendEndExchange(from, message.id)
    if (message.tag === PAYLOADS_TAGS.request) {
      return this.#send(from, { tag: PAYLOADS_TAGS.manifest, bytes: encodeManifest(transfer.manifest) })
    }
    const remote = this.#peerState(transfer, from, message)
    if (remote === undefined) return this.#sendEndExchange(from, message.id)
    if (message.tag === PAYLOADS_TAGS.want) return this.#uploads.add(from, transfer, message.parts)
    if (message.tag === PAYLOADS_TAGS.part) return this.#onPart(transfer, from, remote, message)
    if (message.tag === PAYLOADS_TAGS.received) for (const part of message.parts) remote.has.add(part)
    else this.#onHave(transfer, from, remote, message)
    if (transfer.have.isComplete && remote.has.isComplete) this.#endExchange(transfer, from)
    else this.#requestParts(transfer, from)
  }

  onTimer(kind: number): void {
    if (kind === TIMER.announce) this.#announceNewParts()
    else this.#poll()
  }

  onEvent(event: LayerEvent): void {
    const layerEvent = event as PeersFoundEvent | MembershipEvent | RuntimeEvent
    if (layerEvent.type === 'peers-found') this.#onPeersFound(layerEvent)
    else if (layerEvent.type === 'undeliverable' || layerEvent.type === 'unreachable')
      this.#removePeerFromAll(layerEvent.to)
    else if (layerEvent.type === 'member-gone') this.#removePeerFromAll(layerEvent.member.peer)
  }

  #begin(manifest: Manifest, source: PartSource, store?: PartStore, hashes?: Uint8Array): Transfer {
    const id = this.#sha256(encodeManifest(manifest))
    if (this.#transfers.size >= this.#options.maxTransfers) {
      throw new RangeError(`cannot transfer more than ${this.#options.maxTransfers} large payloads at a time`)
    }
    const transfer = new Transfer(id, manifest, new ChunkHashes(manifest, this.#sha256, hashes), source, store)
    this.#transfers.set(transfer.key, transfer)
    return transfer
  }

  /** Handles the peers that the rendezvous layer found for a payload. */
  #onPeersFound({ interest, peers }: PeersFoundEvent): void {
    const key = toHex(interest)
    if (this.#lookups.has(key)) {
      for (const peer of peers.slice(0, MANIFEST_FANOUT)) this.#send(peer, { tag: PAYLOADS_TAGS.request, id: interest })
    }
    const transfer = this.#transfers.get(key)
    if (transfer === undefined || transfer.have.isComplete) return
    const { targetPeers, maxPeers } = this.#options
    const limit = transfer.inFlight === 0 ? maxPeers : targetPeers // the current peers may have nothing useful
    for (const peer of peers) {
      if (transfer.peers.size >= limit || transfer.peers.has(peer)) continue
      transfer.addPeer(peer)
      this.#sendBitfield(transfer, peer, true)
    }
  }

  #onManifest(bytes: Uint8Array): void {
    if (this.#lookups.size === 0) return
    const key = toHex(this.#sha256(bytes))
    const manifest = this.#lookups.has(key) ? decodeManifest(bytes) : undefined
    if (manifest === undefined) return
    this.#lookups.delete(key)
    this.#emit({ type: 'payload-found', key, manifest })
  }

  /**
   * Returns the transfer's state for the peer `from`. If `message` starts an exchange with a new peer, creates that
   * state. Returns undefined for a new peer once `maxPeers` is reached.
   */
  #peerState(transfer: Transfer, from: PeerId, message: PayloadsMessage): TransferPeer | undefined {
    const remote = transfer.peers.get(from)
    if (message.tag !== PAYLOADS_TAGS.have || !message.wantsReply) return remote
    const hasCapacity = remote !== undefined || transfer.peers.size < this.#options.maxPeers
    return hasCapacity ? transfer.addPeer(from) : undefined
  }

  #onHave(transfer: Transfer, from: PeerId, { has }: TransferPeer, { first, bits, wantsReply }: PartsBitfield): void {
    has.addBits(first, bits)
    if (wantsReply) this.#sendBitfield(transfer, from, false)
  }

  #onPart(transfer: Transfer, from: PeerId, remote: TransferPeer, { part, bytes }: Part): void {
    const verdict = transfer.receive(remote, part, bytes, this.#env.now())
    if (verdict !== 'good') {
      this.#counters[verdict]++
      return this.#requestParts(transfer, from)
    }
    remote.stalls = 0
    this.#counters.partsReceived++
    const wasHashed = transfer.hashes.isComplete
    transfer.storePart(part, bytes, () => this.#isOpen(transfer) && this.#onStored(transfer, from))
    if (!wasHashed && transfer.hashes.isComplete) this.#resume(transfer)
  }

  /** Returns whether a transfer is still open. A store may call back after the transfer has been closed. */
  #isOpen(transfer: Transfer): boolean {
    return this.#transfers.get(transfer.key) === transfer
  }

  #onStored(transfer: Transfer, from: PeerId): void {
    if (transfer.have.isComplete) this.#onDone(transfer)
    else this.#requestParts(transfer, from)
    if (this.#isAnnounceScheduled) return
    this.#isAnnounceScheduled = true
    this.#env.setTimer(this.#options.announceDelayMs, TIMER.announce, 0)
  }

  /** Requests the chunks that are not yet stored locally. Runs once all hashes are known. */
  #resume(transfer: Transfer): void {
    transfer.resume(() => {
      if (!this.#isOpen(transfer)) return
      for (const peer of transfer.peers.keys()) this.#sendBitfield(transfer, peer, false)
      if (transfer.have.isComplete) this.#onDone(transfer)
      else this.#requestFromAll(transfer)
    })
  }

  /**
   * Handles a completed transfer. Disconnects from the peers that also have the whole payload, and emits
   * `payload-done`.
   */
  #onDone(transfer: Transfer): void {
    for (const [peer, { has }] of transfer.peers) if (has.isComplete) this.#endExchange(transfer, peer)
    this.#emit({ type: 'payload-done', key: transfer.key })
  }

  #endExchange(transfer: Transfer, peer: PeerId): void {
    transfer.removePeer(peer)
    this.#sendEndExchange(peer, transfer.id)
  }

  #requestParts(transfer: Transfer, peer: PeerId): void {
    const remote = transfer.peers.get(peer)
    if (remote === undefined || remote.corruptParts >= MAX_CORRUPT_PARTS) return
    const { window, maxInFlight } = this.#options
    const capacity = Math.min(window - remote.requested.size, maxInFlight - transfer.inFlight)
    const parts = transfer.choose(remote, capacity, this.#env.now(), () => this.#env.random())
    if (parts.length > 0) this.#send(peer, { tag: PAYLOADS_TAGS.want, id: transfer.id, parts })
  }

  #requestFromAll(transfer: Transfer): void {
    for (const peer of transfer.peersByStalls()) this.#requestParts(transfer, peer)
  }

  #sendBitfield(transfer: Transfer, peer: PeerId, wantsReply: boolean): void {
    for (const { first, bits } of transfer.have.slices(MAX_BITFIELD_BYTES)) {
      this.#send(peer, { tag: PAYLOADS_TAGS.have, id: transfer.id, first, bits, wantsReply: wantsReply && first === 0 })
    }
  }

  #announceNewParts(): void {
    this.#isAnnounceScheduled = false
    for (const transfer of this.#transfers.values()) {
      const newParts = transfer.unannounced.splice(0)
      for (let at = 0; at < newParts.length; at += MAX_ANNOUNCED_PARTS) {
        const announcement: PayloadsMessage = {
          tag: PAYLOADS_TAGS.received,
          id: transfer.id,
          parts: newParts.slice(at, at + MAX_ANNOUNCED_PARTS),
        }
        for (const [peer, { has }] of transfer.peers) if (!has.isComplete) this.#send(peer, announcement)
      }
    }
  }

  #schedulePoll(): void {
    if (this.#isPollScheduled) return
    this.#isPollScheduled = true
    this.#env.setTimer(this.#options.lookupIntervalMs, TIMER.poll, 0)
  }

  /** Reassigns stalled requests. If a transfer has no peer to fetch parts from, looks up more peers. */
  #poll(): void {
    this.#isPollScheduled = false
    const fetching = [...this.#transfers.values()].filter((transfer) => !transfer.have.isComplete)
    if (fetching.length > 0 || this.#lookups.size > 0) this.#schedulePoll()
    for (const transfer of fetching) {
      const hasStalled = this.#releaseStalled(transfer)
      this.#requestFromAll(transfer)
      if (transfer.isFetching && (hasStalled || transfer.inFlight === 0)) this.#tracker.lookup(transfer.id)
    }
    for (const id of this.#lookups.values()) this.#tracker.lookup(id)
  }

  #releaseStalled(transfer: Transfer): boolean {
    const isStalled = (remote: TransferPeer): boolean => remote.isStalled(this.#env.now(), this.#options.stallTimeoutMs)
    const stalled = [...transfer.peers.values()].filter(isStalled)
    for (const remote of stalled) {
      remote.stalls++
      this.#counters.stalled += transfer.release(remote)
    }
    return stalled.length > 0
  }

  #removePeer(transfer: Transfer, peer: PeerId): void {
    this.#uploads.drop(peer, transfer)
    if (!transfer.peers.has(peer)) return
    transfer.removePeer(peer)
    this.#requestFromAll(transfer)
  }

  #removePeerFromAll(peer: PeerId): void {
    for (const transfer of this.#transfers.values()) this.#removePeer(transfer, peer)
  }

  #sendEndExchange(to: PeerId, id: Uint8Array): void {
    this.#send(to, { tag: PAYLOADS_TAGS.end, id })
  }

  #send(to: PeerId, message: PayloadsMessage): void {
    this.#env.send(to, message, 'connection')
  }

  #emit(event: PayloadsEvent): void {
    this.#env.emit(event)
  }
}

/** How many peers are asked for a manifest at the same time. */
const MANIFEST_FANOUT = 3
/** A peer that has sent this many corrupt parts gets no more requests. */
const MAX_CORRUPT_PARTS = 3
/** Maximum size of the bitfield in one `have` message, in bytes. */
const MAX_BITFIELD_BYTES = 16_384
/** Maximum parts in one `got` message. */
const MAX_ANNOUNCED_PARTS = 256
