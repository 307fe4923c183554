import { BoundedMap, shuffle } from 'hearsay-common'
import type { DeliveredEvent, Env, Layer, LayerEvent, NeighborEvent, PeerId, PeerSampler } from 'hearsay/core'
import type { Hash } from '../content-id.ts'
import { RELAY_TAGS } from '../messages.ts'
import { RequestTracker } from '../request-tracker.ts'
import { type Batch, batchId, createBatch, type CompactForm, matchesHeader, applicationHeader } from './batch.ts'
import { compactForm } from './encode.ts'
import { ItemPool } from './item-pool.ts'
import type { BatchEvent, BatchMessage, BatchRequest, Items, ItemsRequest } from './messages.ts'
import { type BatchOptions, batchOptions } from './options.ts'
import { Reconstruction } from './reconstruction.ts'
import { areValidIndexes, areValidItems, isValidBatch, isValidCompactForm, isValidHeader } from './validate.ts'

/** The batch relay state for one neighbor. */
class BatchLink {
  /** Whether the neighbor wants unsolicited compact batches (BIP152's high-bandwidth mode). */
  isHighBandwidth = false
  readonly #known = new BoundedMap<number, true>(MAX_TRACKED)
  readonly #served = new BoundedMap<number, number>(MAX_TRACKED)

  /** Returns whether the neighbor is known to have a batch. */
  has(id: number): boolean {
    return this.#known.has(id)
  }

  markKnown(id: number): void {
    this.#known.set(id, true)
  }

  /** Counts a request for a batch. Returns whether the neighbor is still within its request limit for that batch. */
  serve(id: number): boolean {
    const served = this.#served.get(id) ?? 0
    if (served >= MAX_SERVED) return false
    this.#served.set(id, served + 1)
    return true
  }
}

/** Maximum batches tracked per neighbor. */
const MAX_TRACKED = 1024
/** The maximum number of responses that one neighbor gets about one batch: two for each of the three request types. */
const MAX_SERVED = 6

const TIMER = { missing: 0, catchUp: 1 } as const

/** The dependencies and policies of {@link BatchRelay}. */
export interface BatchSetup {
  readonly hash: Hash
  /**
   * How batches are pushed. Default: `'compact'`.
   *
   * - `'compact'`: high-bandwidth peers get a compact batch, and the others get a header (BIP152).
   * - `'root'`: √n of the n neighbors get the full batch, and the others get a header (devp2p, eth/68).
   */
  readonly push?: 'compact' | 'root'
  /** Validates a header (for example, its proof of work) before any item is fetched. Default: accept all. */
  readonly accepts?: (header: Uint8Array) => boolean
  /** Validates a complete batch from a peer before it is delivered or relayed. Default: accept all. */
  readonly acceptsItems?: (header: Uint8Array, items: readonly Uint8Array[]) => boolean
}

/** Counters of the batch relay, for metrics. */
export interface BatchCounters {
  /** Compact batches reconstructed without a further request. */
  reconstructed: number
  /** The number of compact batches whose missing items had to be requested. */
  withMissing: number
  /** The number of compact batches that were reconstructed incorrectly and had to be requested in full. */
  fallbacks: number
  /** Short ids that matched two items. */
  collisions: number
  /** Batches received more than once. */
  duplicates: number
  /** The number of messages that were malformed, too large, unsolicited, not accepted, or from a non-neighbor. */
  rejected: number
  /**
   * The number of denied requests. A request is denied if the sender is not a neighbor, the batch is not retained, or
   * the sender has asked too often.
   */
  denied: number
}

/** A batch retained to serve requests. */
interface RetainedBatch {
  readonly batch: Batch
  /** The indexes of the items that were not in this node's pool. Other nodes probably lack these items too. */
  readonly unpooled: readonly number[]
  form: CompactForm | undefined
}

/**
 * Relays batches of items that most nodes already have (Corallo, BIP152, "Compact Block Relay", 2016). Each node keeps
 * a pool of the items that a lower layer has delivered (see {@link DeliveredEvent}). A batch is sent as a list of short
 * ids. The receiver looks the ids up in its pool, and requests the missing items. See the relay README for deviations
 * from BIP152.
 *
 * @example
 * const hash = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest()
 * const relay = new BatchRelay(env, sampler, { hash })
 */
export class BatchRelay implements Layer<BatchMessage> {
  readonly #env: Env<BatchMessage>
  readonly #sampler: PeerSampler
  readonly #setup: BatchSetup
  readonly #options: BatchOptions
  readonly #links = new Map<PeerId, BatchLink>()
  readonly #highBandwidth: HighBandwidthPeers
  readonly #pool: ItemPool
  readonly #seen: BoundedMap<number, true>
  readonly #retained: BoundedMap<number, RetainedBatch>
  readonly #requests: RequestTracker
  /** The batches that are waiting for requested items. The value is `'full'` if the whole batch was requested. */
  readonly #partials: BoundedMap<number, Reconstruction | 'full'>
  #catchUpIndex = 0
  readonly #counters: BatchCounters = {
    reconstructed: 0,
    withMissing: 0,
    fallbacks: 0,
    collisions: 0,
    duplicates: 0,
    rejected: 0,
    denied: 0,
  }

  /**
   * @param sampler - Must provide symmetric neighbors and report changes as events.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
   */
  constructor(env: Env<BatchMessage>, sampler: PeerSampler, setup: BatchSetup, options: Partial<BatchOptions> = {}) {
    this.#env = env
    this.#sampler = sampler
    this.#setup = setup
    this.#options = batchOptions(options)
    const { maxHighBandwidthPeers, maxPooled, maxPooledBytes, maxSeenIds, maxRetained, maxMissing } = this.#options
    this.#highBandwidth = new HighBandwidthPeers(maxHighBandwidthPeers)
    this.#pool = new ItemPool(setup.hash, maxPooled, maxPooledBytes)
    this.#seen = new BoundedMap(maxSeenIds)
    this.#retained = new BoundedMap(maxRetained)
    this.#partials = new BoundedMap(maxMissing)
    this.#requests = new RequestTracker(env, TIMER.missing, this.#options, (peer, id) => this.#request(peer, id))
  }

  get counters(): Readonly<BatchCounters> {
    return this.#counters
  }

  /** The number of batches that were announced but have not arrived. */
  get missing(): number {
    return this.#requests.size
  }

  /** The number of items in the pool. */
  get pooled(): number {
    return this.#pool.size
  }

  /** The neighbors that this node has asked to push new compact batches immediately. */
  get highBandwidthPeers(): readonly PeerId[] {
    return this.#highBandwidth.peers
  }

  start(): void {
    for (const peer of this.#sampler.neighbors) this.#links.set(peer, new BatchLink())
    this.#env.setTimer(this.#options.catchUpMs, TIMER.catchUp, 0)
  }

  /** Adds an item to the pool, because it may appear in a future batch. */
  offer(item: Uint8Array): void {
    this.#pool.add(item)
  }

  /**
   * Broadcasts a batch. Items that are not in the pool are assumed to be new to all nodes.
   *
   * @returns The batch id, derived from the header and the items.
   * @throws {RangeError} If the batch exceeds a size limit.
   */
  broadcast(header: Uint8Array, items: readonly Uint8Array[]): number {
    const batch = createBatch(this.#setup.hash, header, items)
    if (!isValidBatch(batch, this.#options))
      throw new RangeError('the batch exceeds maxHeaderBytes, maxItems or maxBatchBytes')
    const id = batchId(this.#setup.hash, batch.header)
    if (!this.#seen.has(id)) this.#deliver(this.#env.self, id, batch, this.#notPooled(items))
    return id
  }

  onMessage(from: PeerId, message: BatchMessage): void {
    switch (message.tag) {
      case RELAY_TAGS.header:
        return this.#onHeader(from, message.header)
      case RELAY_TAGS.mode:
        return this.#onMode(from, message.isHigh)
      case RELAY_TAGS.compact:
        return this.#onCompact(from, message)
      case RELAY_TAGS.batchRequest:
        return this.#onBatchRequest(from, message)
      case RELAY_TAGS.itemsRequest:
        return this.#onItemsRequest(from, message)
      case RELAY_TAGS.items:
        return this.#onItems(from, message)
      default:
        return this.#onBatch(from, message)
    }
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.missing) this.#requests.onTimer(key)
    else this.#catchUp()
  }

  onEvent(event: LayerEvent): void {
    const layerEvent = event as NeighborEvent | DeliveredEvent
    if (layerEvent.type === 'delivered') this.#pool.add(layerEvent.payload)
    else if (layerEvent.type === 'neighbor') this.#onNeighbor(layerEvent)
  }

  #onNeighbor({ peer, isUp }: NeighborEvent): void {
    if (isUp) {
      this.#links.set(peer, new BatchLink())
      this.#announceRetained(peer)
    } else {
      this.#links.delete(peer)
      this.#highBandwidth.forget(peer)
      this.#requests.forget(peer)
    }
  }

  #onHeader(from: PeerId, header: Uint8Array): void {
    const id = this.#checkHeader(from, header)
    if (id !== undefined && !this.#requests.addAnnouncement(from, id)) this.#counters.rejected++
  }

  /** Returns the batch id if the header is valid, new and accepted, and `undefined` otherwise. */
  #checkHeader(from: PeerId, header: Uint8Array): number | undefined {
    const link = this.#links.get(from)
    if (link === undefined || !isValidHeader(header, this.#options)) {
      this.#counters.rejected++
      return undefined
    }
    const id = batchId(this.#setup.hash, header)
    if (this.#seen.has(id)) {
      link.markKnown(id)
      this.#counters.duplicates++
      return undefined
    }
    if (this.#setup.accepts?.(applicationHeader(header)) === false) {
      this.#counters.rejected++
      return undefined
    }
    link.markKnown(id)
    return id
  }

  #onMode(from: PeerId, isHigh: boolean): void {
    const link = this.#links.get(from)
    if (link !== undefined) link.isHighBandwidth = isHigh
  }

  #request(peer: PeerId, id: number): void {
    this.#partials.delete(id)
    this.#requestBatch(peer, id, this.#setup.push === 'root')
  }

  #requestBatch(peer: PeerId, id: number, isFull: boolean): void {
    if (isFull) this.#partials.set(id, 'full')
    this.#send(peer, { tag: RELAY_TAGS.batchRequest, id, isFull })
  }

  #onCompact(from: PeerId, form: CompactForm): void {
    const id = this.#checkHeader(from, form.header)
    if (id === undefined) return
    if (!isValidCompactForm(form, this.#options)) return this.#reject(from, id)
    if (!this.#mayReconstruct(from, id)) return this.#reject(from, id)
    const { hash } = this.#setup
    const partial = new Reconstruction(form, this.#pool, hash, this.#options.shortIdBytes)
    this.#counters.collisions += partial.collisions
    if (partial.missing.length === 0) return this.#onComplete(from, id, partial, [])
    if (!this.#requests.claim(from, id)) this.#requests.addAnnouncement(from, id)
    else this.#requestItems(from, id, partial)
  }

  /**
   * Returns whether to try to reconstruct a compact batch that this peer sent. Attempts are limited, because each
   * attempt scans the whole item pool.
   */
  #mayReconstruct(from: PeerId, id: number): boolean {
    const isAsked = this.#requests.requestedFrom(id) === from
    if (isAsked) return !this.#partials.has(id) // otherwise items or the full batch were requested
    return !this.#requests.hasAnnounced(from, id) && this.#requests.inFlight(from) < this.#options.maxInFlight
  }

  #requestItems(from: PeerId, id: number, partial: Reconstruction): void {
    this.#partials.set(id, partial)
    this.#requests.extendTimeout(id)
    this.#send(from, { tag: RELAY_TAGS.itemsRequest, id, indexes: partial.missing })
  }

  #onItems(from: PeerId, { id, items }: Items): void {
    const partial = this.#partials.get(id)
    const isAsked = partial instanceof Reconstruction && this.#requests.requestedFrom(id) === from
    if (!isAsked || items.length !== partial.missing.length || !areValidItems(items, this.#options)) {
      return this.#reject(from, id)
    }
    this.#onComplete(from, id, partial, items)
  }

  /** Verifies a reconstructed batch against its header. On a mismatch, requests the full batch. */
  #onComplete(from: PeerId, id: number, partial: Reconstruction, sent: readonly Uint8Array[]): void {
    const batch = partial.batch(sent)
    if (!isValidBatch(batch, this.#options)) return this.#reject(from, id) // pooled items can add up to any size
    if (matchesHeader(this.#setup.hash, batch)) {
      if (sent.length > 0) this.#counters.withMissing++
      else this.#counters.reconstructed++
      return this.#deliver(from, id, batch, partial.unpooled)
    }
    this.#counters.fallbacks++
    if (!this.#requests.claim(from, id)) return void this.#requests.addAnnouncement(from, id)
    this.#requests.extendTimeout(id)
    this.#requestBatch(from, id, true)
  }

  #onBatch(from: PeerId, batch: Batch): void {
    const id = this.#checkHeader(from, batch.header)
    if (id === undefined) return
    const isExpected = this.#setup.push === 'root' || this.#requests.requestedFrom(id) === from
    const isValid = isExpected && isValidBatch(batch, this.#options) && matchesHeader(this.#setup.hash, batch)
    if (!isValid) return this.#reject(from, id)
    this.#deliver(from, id, batch, this.#notPooled(batch.items))
  }

  /**
   * Counts a message as rejected. If this node expected batch `id` from the peer `from`, this node asks another peer
   * for the batch.
   */
  #reject(from: PeerId, id: number): void {
    this.#counters.rejected++
    this.#requests.fail(from, id)
  }

  #deliver(from: PeerId, id: number, batch: Batch, unpooled: readonly number[]): void {
    const wasAsked = this.#requests.requestedFrom(id) === from
    this.#requests.done(id)
    this.#partials.delete(id)
    this.#seen.set(id, true) // even if it is invalid: the id covers the items, so every copy would be invalid too
    if (from !== this.#env.self && this.#setup.acceptsItems?.(applicationHeader(batch.header), batch.items) === false) {
      this.#counters.rejected++
      return
    }
    this.#retained.set(id, { batch, unpooled, form: undefined })
    for (const item of batch.items) this.#pool.remove(item)
    this.#promote(from, wasAsked)
    this.#relay(from, id, batch)
    const event: BatchEvent = { type: 'batch', id, from, header: applicationHeader(batch.header), items: batch.items }
    this.#env.emit(event)
  }

  /**
   * Asks `peer` to push future batches without waiting for a request (high-bandwidth mode).
   *
   * @param wasAsked - Whether this node had to request the last batch. If so, it asks again, even if it has asked
   *   `peer` before.
   */
  #promote(peer: PeerId, wasAsked: boolean): void {
    if (this.#setup.push === 'root' || this.#options.maxHighBandwidthPeers === 0 || !this.#links.has(peer)) return
    const { isNew, evicted } = this.#highBandwidth.promote(peer)
    if (isNew || wasAsked) this.#send(peer, { tag: RELAY_TAGS.mode, isHigh: true })
    if (evicted !== undefined) this.#send(evicted, { tag: RELAY_TAGS.mode, isHigh: false })
  }

  /** Relays a verified batch to the neighbors, except those that are known to have it. */
  #relay(from: PeerId, id: number, { header, items }: Batch): void {
    const isRoot = this.#setup.push === 'root'
    const others = [...this.#links].filter(([peer, link]) => peer !== from && !link.has(id))
    if (isRoot) shuffle(others, () => this.#env.random())
    const whole = isRoot ? Math.floor(Math.sqrt(this.#links.size)) : 0
    for (const [i, [peer, { isHighBandwidth }]] of others.entries()) {
      if (i < whole) this.#send(peer, { tag: RELAY_TAGS.batch, header, items })
      else if (isHighBandwidth && !isRoot) this.#sendCompact(peer, id)
      else this.#send(peer, { tag: RELAY_TAGS.header, header })
    }
  }

  #sendCompact(peer: PeerId, id: number): void {
    const retained = this.#retained.get(id) as RetainedBatch
    const { shortIdBytes, maxPrefilledBytes } = this.#options
    const rules = { hash: this.#setup.hash, shortIdBytes, maxPrefilledBytes, random: () => this.#env.random() }
    retained.form ??= compactForm(retained.batch, retained.unpooled, rules)
    this.#send(peer, { tag: RELAY_TAGS.compact, ...retained.form })
  }

  #onBatchRequest(from: PeerId, { id, isFull }: BatchRequest): void {
    const retained = this.#serve(from, id)
    if (retained === undefined) return
    if (isFull) this.#send(from, { tag: RELAY_TAGS.batch, ...retained.batch })
    else this.#sendCompact(from, id)
  }

  #onItemsRequest(from: PeerId, { id, indexes }: ItemsRequest): void {
    const retained = this.#serve(from, id)
    if (retained === undefined) return
    if (!areValidIndexes(indexes, retained.batch.items.length)) {
      this.#counters.rejected++
      return
    }
    const items = indexes.map((index) => retained.batch.items[index] as Uint8Array)
    this.#send(from, { tag: RELAY_TAGS.items, id, items })
  }

  #serve(peer: PeerId, id: number): RetainedBatch | undefined {
    const retained = this.#retained.get(id)
    if (retained !== undefined && this.#links.get(peer)?.serve(id) === true) return retained
    this.#counters.denied++
    return undefined
  }

  /** Re-announces retained batches to one neighbor, in case announcements were lost. */
  #catchUp(): void {
    this.#env.setTimer(this.#options.catchUpMs, TIMER.catchUp, 0)
    const { neighbors } = this.#sampler
    const peer = neighbors[this.#catchUpIndex++ % Math.max(1, neighbors.length)]
    if (peer !== undefined) this.#announceRetained(peer)
  }

  #announceRetained(peer: PeerId): void {
    for (const [id, { batch }] of this.#retained.entries()) {
      if (this.#links.get(peer)?.has(id) === false) this.#send(peer, { tag: RELAY_TAGS.header, header: batch.header })
    }
  }

  #notPooled(items: readonly Uint8Array[]): number[] {
    return items.flatMap((item, i) => (this.#pool.has(item) ? [] : [i]))
  }

  #send(peer: PeerId, message: BatchMessage): void {
    const fits = this.#env.sizeOf(message) <= this.#env.packetBudget
    this.#env.send(peer, message, fits ? 'datagram' : 'stream')
  }
}

/**
 * Tracks which neighbors were first to deliver recent batches. This node asks those neighbors to push future batches.
 */
class HighBandwidthPeers {
  readonly #limit: number
  #peers: PeerId[] = []

  constructor(limit: number) {
    this.#limit = limit
  }

  /** The high-bandwidth peers, ordered by when they last delivered a batch, most recent first. */
  get peers(): readonly PeerId[] {
    return this.#peers
  }

  /** Moves `peer` to the front of the list. If the list overflows, evicts the last peer. */
  promote(peer: PeerId): { readonly isNew: boolean; readonly evicted: PeerId | undefined } {
    const isNew = !this.#peers.includes(peer)
    this.#peers = [peer, ...this.#peers.filter((other) => other !== peer)]
    return { isNew, evicted: this.#peers.length > this.#limit ? this.#peers.pop() : undefined }
  }

  forget(peer: PeerId): void {
    this.#peers = this.#peers.filter((other) => other !== peer)
  }
}
