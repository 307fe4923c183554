import { ln, MessageHistory, shuffle } from 'hearsay-common'
import type {
  DeliveredEvent,
  Dissemination,
  Env,
  Layer,
  LayerEvent,
  NeighborEvent,
  PeerId,
  PeerSampler,
} from 'hearsay/core'
import { contentId, type Hash, stripSalt, SALT_BYTES, salted } from '../content-id.ts'
import { RELAY_TAGS } from '../messages.ts'
import { RequestTracker } from '../request-tracker.ts'
import { AnnounceLink } from './announce-link.ts'
import { type AnnounceMessage, type Item, MAX_IDS } from './messages.ts'
import { type AnnounceOptions, announceOptions } from './options.ts'
import { Reconciliation } from './reconciliation.ts'

const TIMER = { missing: 0, trickle: 1, request: 2, catchUp: 3, reconcile: 4 } as const

/** The dependencies and policies of {@link AnnounceRelay}. */
export interface AnnounceSetup {
  readonly hash: Hash
  /**
   * How announcements are delayed. `'poisson'` picks a random delay each time, as Bitcoin does. The delay hides the
   * time at which this node received a message. `'fixed'` always waits `trickleMs`. Default: `'poisson'`.
   */
  readonly schedule?: 'poisson' | 'fixed'
  /** Validates a payload. A rejected payload is neither delivered nor relayed. Default: accept all. */
  readonly accepts?: (payload: Uint8Array, from: PeerId) => boolean
}

/** Counters of the announce-request relay, for metrics. */
export interface AnnounceCounters {
  /** Ids announced to neighbors. */
  announced: number
  /** Ids requested from neighbors. */
  requested: number
  /** Payloads sent. */
  payloads: number
  /** Payloads received more than once. */
  duplicates: number
  /** The number of ignored announcements: those that came from a non-neighbor or exceeded a limit. */
  ignored: number
  /**
   * The number of denied requests. A request is denied if the message was not announced to the peer, was sent too
   * often, or was evicted.
   */
  denied: number
  /**
   * The number of rejected payloads. A payload is rejected if it is too large, if it fails `accepts`, or if a
   * non-neighbor sent it without being asked.
   */
  rejected: number
}

/**
 * Relays messages like Bitcoin's `inv`, `getdata` and `tx`: a node announces message ids to its neighbors, and each
 * neighbor requests the messages that it lacks. See the relay README for deviations from Bitcoin.
 *
 * @example
 * const hash = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest()
 * const relay = new AnnounceRelay(env, sampler, { hash })
 */
export class AnnounceRelay implements Layer<AnnounceMessage>, Dissemination {
  readonly #env: Env<AnnounceMessage>
  readonly #sampler: PeerSampler
  readonly #setup: AnnounceSetup
  readonly #options: AnnounceOptions
  readonly #links = new Map<PeerId, AnnounceLink>()
  readonly #history: MessageHistory
  readonly #requests: RequestTracker
  /** The ids to request at the end of the current tick, by peer. */
  readonly #queuedRequests = new Map<PeerId, number[]>()
  readonly #reconciliation: Reconciliation
  #catchUpIndex = 0
  #reconcileIndex = 0
  readonly #counters: AnnounceCounters = {
    announced: 0,
    requested: 0,
    payloads: 0,
    duplicates: 0,
    ignored: 0,
    denied: 0,
    rejected: 0,
  }

  /**
   * @param sampler - Provides the neighbors. Neighbor links must be symmetric, and the sampler must emit an event when
   *   they change.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
   */
  constructor(
    env: Env<AnnounceMessage>,
    sampler: PeerSampler,
    setup: AnnounceSetup,
    options: Partial<AnnounceOptions> = {},
  ) {
    this.#env = env
    this.#sampler = sampler
    this.#setup = setup
    this.#options = announceOptions(options)
    const { seenTtlMs, maxSeenIds, maxRetainedBytes } = this.#options
    this.#history = new MessageHistory(seenTtlMs, maxSeenIds, maxRetainedBytes)
    this.#requests = new RequestTracker(env, TIMER.missing, this.#options, (peer, id) => this.#queueRequest(peer, id))
    this.#reconciliation = new Reconciliation({
      env,
      links: this.#links,
      send: (to, message) => this.#send(to, message),
      announce: (to, ids) => this.#announceNow(to, ids),
    })
  }

  get counters(): Readonly<AnnounceCounters> {
    return this.#counters
  }

  /** The number of messages that were announced but have not arrived. */
  get missing(): number {
    return this.#requests.size
  }

  /** The number of requests that timed out. */
  get timeouts(): number {
    return this.#requests.timeouts
  }

  /** Returns whether a message has been received and is still in the history. */
  has(id: number): boolean {
    return this.#history.has(id)
  }

  start(): void {
    for (const peer of this.#sampler.neighbors) this.#links.set(peer, new AnnounceLink(this.#options.maxQueued))
    this.#env.setTimer(this.#options.catchUpMs, TIMER.catchUp, 0)
    if (this.#isReconciling) this.#env.setTimer(this.#options.reconcileMs, TIMER.reconcile, 0)
  }

  /** @throws {RangeError} If the payload is too large. */
  broadcast(payload: Uint8Array): number {
    const { maxPayloadBytes } = this.#options
    if (payload.length > maxPayloadBytes) {
      throw new RangeError(`the payload is ${payload.length} bytes, but the limit is ${maxPayloadBytes}`)
    }
    const body = salted(payload, () => this.#env.random())
    const id = contentId(this.#setup.hash, body)
    this.#deliver(this.#env.self, id, 0, body)
    return id
  }

  onMessage(from: PeerId, message: AnnounceMessage): void {
    switch (message.tag) {
      case RELAY_TAGS.announce:
        return this.#onAnnounce(from, message.ids)
      case RELAY_TAGS.request:
        return this.#onRequest(from, message.ids)
      case RELAY_TAGS.item:
        return this.#onItem(from, message)
      case RELAY_TAGS.notFound:
        for (const id of message.ids.slice(0, MAX_IDS)) this.#requests.fail(from, id)
        return
      default:
        this.#reconciliation.onMessage(from, message) // even if only the peer has reconciliation enabled
    }
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.missing) this.#requests.onTimer(key)
    else if (kind === TIMER.trickle) this.#announce(key as PeerId)
    else if (kind === TIMER.request) this.#sendRequests()
    else if (kind === TIMER.reconcile) this.#reconcile()
    else this.#catchUp()
  }

  onEvent(event: LayerEvent): void {
    const { type, peer, isUp } = event as NeighborEvent
    if (type !== 'neighbor') return
    if (isUp) {
      this.#links.set(peer, new AnnounceLink(this.#options.maxQueued))
      this.#queueRetained(peer)
    } else {
      this.#links.delete(peer)
      this.#reconciliation.forget(peer)
      this.#queuedRequests.delete(peer)
      this.#requests.forget(peer)
    }
  }

  #onAnnounce(from: PeerId, ids: readonly number[]): void {
    const link = this.#links.get(from)
    const accepted = link === undefined ? [] : ids.slice(0, MAX_IDS)
    this.#counters.ignored += ids.length - accepted.length
    for (const id of accepted) {
      const wasKnown = link?.markKnown(id)
      if (this.#history.has(id)) {
        if (wasKnown === true && this.#isReconciling) link?.forceReconcile(id)
      } else if (!this.#requests.addAnnouncement(from, id)) this.#counters.ignored++
    }
  }

  #onRequest(from: PeerId, ids: readonly number[]): void {
    const link = this.#links.get(from)
    const missing: number[] = []
    for (const id of ids.slice(0, MAX_IDS)) {
      const body = link?.serve(id) === true ? this.#history.payload(id) : undefined
      if (body === undefined) missing.push(id)
      else this.#sendItem(from, id, body)
    }
    this.#counters.denied += missing.length
    if (link !== undefined && missing.length > 0) this.#send(from, { tag: RELAY_TAGS.notFound, ids: missing })
  }

  #sendItem(to: PeerId, id: number, body: Uint8Array): void {
    this.#counters.payloads++
    this.#send(to, { tag: RELAY_TAGS.item, hops: (this.#history.hops(id) ?? 0) + 1, body })
  }

  #onItem(from: PeerId, { hops, body }: Item): void {
    const id = this.#validatedId(body)
    const link = this.#links.get(from)
    if (id === undefined || (link === undefined && !this.#requests.has(id))) {
      this.#counters.rejected++
      return
    }
    link?.markKnown(id)
    if (this.#history.has(id)) this.#counters.duplicates++
    else this.#accept(from, id, hops, body)
  }

  /** Returns the id of a body, or `undefined` if the body's size is invalid. */
  #validatedId(body: Uint8Array): number | undefined {
    const size = body.length - SALT_BYTES
    return size < 0 || size > this.#options.maxPayloadBytes ? undefined : contentId(this.#setup.hash, body)
  }

  #accept(from: PeerId, id: number, hops: number, body: Uint8Array): void {
    this.#requests.done(id)
    if (this.#setup.accepts?.(stripSalt(body), from) !== false) return this.#deliver(from, id, hops, body)
    this.#counters.rejected++
    this.#history.add(id, hops, REJECTED, this.#env.now()) // so it is neither requested again nor served
  }

  #deliver(from: PeerId, id: number, hops: number, body: Uint8Array): void {
    this.#history.add(id, hops, body, this.#env.now())
    this.#relay(id, from)
    const event: DeliveredEvent = { type: 'delivered', id, from, hops, payload: stripSalt(body) }
    this.#env.emit(event)
  }

  get #isReconciling(): boolean {
    return this.#options.reconcileMs > 0
  }

  /**
   * Announces a message to the neighbors. If set reconciliation is on, only `floodFanout` neighbors get an
   * announcement. The rest learn of the message by reconciliation.
   */
  #relay(id: number, from: PeerId): void {
    const others = [...this.#links.keys()].filter((peer) => peer !== from)
    if (this.#isReconciling) {
      shuffle(others, () => this.#env.random())
      for (const peer of others.splice(this.#options.floodFanout)) this.#links.get(peer)?.addToReconcile(id)
    }
    for (const peer of others) this.#queue(peer, id)
  }

  #queue(peer: PeerId, id: number): void {
    const link = this.#links.get(peer) as AnnounceLink
    link.queue(id)
    if (link.isFlushScheduled || link.queued === 0) return
    link.isFlushScheduled = true
    this.#env.setTimer(this.#trickleMs(), TIMER.trickle, peer)
  }

  /** Returns the delay until queued announcements are sent. */
  #trickleMs(): number {
    const { trickleMs } = this.#options
    if (this.#setup.schedule === 'fixed') return trickleMs
    return -ln((this.#env.random() + 0.5) / 0x100000000) * trickleMs
  }

  #announce(peer: PeerId): void {
    const link = this.#links.get(peer)
    if (link === undefined) return
    link.isFlushScheduled = false
    this.#sendAnnouncements(peer, link.takeQueue())
  }

  #announceNow(peer: PeerId, ids: readonly number[]): void {
    for (const id of ids) this.#links.get(peer)?.markAnnounced(id)
    this.#sendAnnouncements(peer, ids)
  }

  #sendAnnouncements(peer: PeerId, ids: readonly number[]): void {
    this.#counters.announced += ids.length
    for (let at = 0; at < ids.length; at += MAX_IDS) {
      this.#send(peer, { tag: RELAY_TAGS.announce, ids: ids.slice(at, at + MAX_IDS) })
    }
  }

  /** Queues a request, so that all requests to a peer in the same tick are sent together. */
  #queueRequest(peer: PeerId, id: number): void {
    if (this.#queuedRequests.size === 0) this.#env.setTimer(0, TIMER.request, 0)
    const queued = this.#queuedRequests.get(peer)
    if (queued === undefined) this.#queuedRequests.set(peer, [id])
    else queued.push(id)
  }

  #sendRequests(): void {
    for (const [peer, queued] of this.#queuedRequests) {
      const ids = queued.filter((id) => this.#requests.requestedFrom(id) === peer)
      this.#counters.requested += ids.length
      for (let at = 0; at < ids.length; at += MAX_IDS) {
        this.#send(peer, { tag: RELAY_TAGS.request, ids: ids.slice(at, at + MAX_IDS) })
      }
    }
    this.#queuedRequests.clear()
  }

  /** Announces the retained messages to one neighbor again, in case the neighbor missed them. */
  #catchUp(): void {
    this.#env.setTimer(this.#options.catchUpMs, TIMER.catchUp, 0)
    const { neighbors } = this.#sampler
    const peer = neighbors[this.#catchUpIndex++ % Math.max(1, neighbors.length)]
    if (peer !== undefined && this.#links.has(peer)) this.#queueRetained(peer)
  }

  #queueRetained(peer: PeerId): void {
    for (const id of this.#history.payloadIds()) {
      if (this.#history.payload(id) === REJECTED) continue
      if (this.#isReconciling) this.#links.get(peer)?.addToReconcile(id)
      else this.#queue(peer, id)
    }
  }

  #reconcile(): void {
    this.#env.setTimer(this.#options.reconcileMs, TIMER.reconcile, 0)
    const { neighbors } = this.#sampler
    const peer = neighbors[this.#reconcileIndex++ % Math.max(1, neighbors.length)]
    if (peer !== undefined) this.#reconciliation.begin(peer)
  }

  #send(peer: PeerId, message: AnnounceMessage): void {
    const fits = this.#env.sizeOf(message) <= this.#env.packetBudget
    this.#env.send(peer, message, fits ? 'datagram' : 'stream')
  }
}

const REJECTED = new Uint8Array(0)
