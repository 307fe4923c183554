import { randomInt, toHex } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import type { ChunkHashes } from './chunk-hashes.ts'
import { chunkCount, type Manifest, partCount } from './manifest.ts'
import { PartSet } from './part-set.ts'
import type { PartSource, PartStore } from './part-store.ts'
import { TransferPeer } from './transfer-peer.ts'

/**
 * The result of checking a received part. `good`: valid and new. `unwanted`: a duplicate, or not verifiable. `bad`:
 * corrupt.
 */
export type Verdict = 'good' | 'unwanted' | 'bad'

/** The state of one payload on one node: the parts it has, the parts its peers have, and its outstanding requests. */
export class Transfer {
  readonly id: Uint8Array
  readonly key: string
  readonly manifest: Manifest
  readonly hashes: ChunkHashes
  /** Parts that are stored locally. */
  readonly have: PartSet
  readonly peers: Map<PeerId, TransferPeer> = new Map()
  /** Parts received since the last announcement. */
  unannounced: number[] = []
  readonly #source: PartSource
  /** The store for fetched parts, or `undefined` if the payload was complete from the start. */
  readonly #store: PartStore | undefined
  /** The parts that are already stored, being written or requested. They are not requested again. */
  readonly #claimed: PartSet
  /** Parts that are being written. */
  readonly #writing = new Set<number>()
  #isResumed = false

  constructor(id: Uint8Array, manifest: Manifest, hashes: ChunkHashes, source: PartSource, store?: PartStore) {
    this.id = id
    this.key = toHex(id)
    this.manifest = manifest
    this.hashes = hashes
    this.#source = source
    this.#store = store
    this.have = new PartSet(partCount(manifest))
    this.#claimed = new PartSet(partCount(manifest))
  }

  /** The number of parts requested but not stored yet. */
  get inFlight(): number {
    return this.#claimed.count - this.have.count
  }

  /** Whether there are parts that can be requested now. */
  get isFetching(): boolean {
    return !this.have.isComplete && (this.#isResumed || !this.hashes.isComplete)
  }

  /** Adds a peer, discarding any previous state for it. */
  addPeer(peer: PeerId): TransferPeer {
    this.removePeer(peer)
    const remote = new TransferPeer(partCount(this.manifest))
    this.peers.set(peer, remote)
    return remote
  }

  /** Removes a peer and releases its outstanding requests. */
  removePeer(peer: PeerId): void {
    const remote = this.peers.get(peer)
    if (remote !== undefined) this.release(remote)
    this.peers.delete(peer)
  }

  /**
   * Checks which chunks are already stored, so that only the missing chunks are fetched. All chunk hashes must be
   * known.
   */
  resume(done: () => void): void {
    this.#store?.check(this.hashes.all, (chunks) => {
      for (const chunk of chunks) this.#add(chunk)
      this.#isResumed = true
      done()
    })
  }

  /** Marks all parts as stored. */
  complete(): void {
    for (let part = 0; part < partCount(this.manifest); part++) this.#add(part)
  }

  /** Checks a received part. If the verdict is `'good'`, the caller must store the part. */
  receive(remote: TransferPeer, part: number, bytes: Uint8Array, now: number): Verdict {
    const wasRequested = remote.receive(part, now)
    if (!this.isFetching || this.have.has(part) || this.#writing.has(part)) return 'unwanted'
    const isValid = this.hashes.verify(part, bytes)
    if (isValid === undefined) return 'unwanted'
    if (!isValid && wasRequested) this.#claimed.delete(part)
    if (!isValid) remote.corruptParts++
    return isValid ? 'good' : 'bad'
  }

  /** Stores a verified part. Calls `done` once it can be served. */
  storePart(part: number, bytes: Uint8Array, done: () => void): void {
    this.#claimed.add(part)
    this.#writing.add(part)
    const onStored = (): void => {
      this.#writing.delete(part)
      this.#add(part)
      this.unannounced.push(part)
      done()
    }
    if (part < chunkCount(this.manifest)) return this.#store?.write(part, bytes, onStored)
    this.hashes.addPage(part, bytes)
    onStored()
  }

  /** Reads a stored part for a peer. */
  read(part: number, to: PeerId, done: (bytes: Uint8Array | undefined) => void): void {
    if (part < chunkCount(this.manifest)) this.#source.read(part, to, done)
    else done(this.hashes.page(part))
  }

  /**
   * Selects up to `limit` parts to request from a peer: hash pages first, then chunks. Each node starts at a random
   * chunk, so that nodes have different chunks to exchange.
   */
  choose(remote: TransferPeer, limit: number, now: number, random: () => number): number[] {
    const chosen: number[] = []
    while (this.isFetching && chosen.length < limit) {
      const part = this.#nextPart(remote.has, random)
      if (part === undefined) break
      this.#claimed.add(part)
      remote.request(part, now)
      chosen.push(part)
    }
    return chosen
  }

  /**
   * Cancels the outstanding requests to a peer, so that they can be sent to other peers. Returns the number of canceled
   * requests.
   */
  release(remote: TransferPeer): number {
    const released = remote.requested.size
    for (const part of remote.requested) {
      if (!this.have.has(part) && !this.#writing.has(part)) this.#claimed.delete(part)
    }
    remote.requested.clear()
    return released
  }

  /** Returns the peers, sorted by their number of stalls, lowest first. */
  peersByStalls(): PeerId[] {
    return [...this.peers].sort(([, a], [, b]) => a.stalls - b.stalls).map(([peer]) => peer)
  }

  #nextPart(has: PartSet, random: () => number): number | undefined {
    const chunks = chunkCount(this.manifest)
    if (!this.hashes.isComplete) return this.#claimed.firstMissing(has, chunks, partCount(this.manifest))
    const start = randomInt(random, chunks)
    return this.#claimed.firstMissing(has, start, chunks) ?? this.#claimed.firstMissing(has, 0, start)
  }

  #add(part: number): void {
    this.#claimed.add(part)
    this.have.add(part)
  }
}
