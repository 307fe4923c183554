import { BoundedMap, ln, randomFloat } from 'hearsay-common'
import {
  type DeliveredEvent,
  type Dissemination,
  type Env,
  type Layer,
  type LayerEvent,
  type Message,
  type NeighborEvent,
  type PeerId,
  type PeerSampler,
  type TimerId,
  WrappedEnv,
} from 'hearsay/core'
import { contentId, type Hash, stripSalt, SALT_BYTES, salted } from '../content-id.ts'
import { RELAY_TAGS } from '../messages.ts'
import type { Stem } from './messages.ts'
import { type StemOptions, stemOptions } from './options.ts'
import { StemRoutes } from './stem-routes.ts'

/** The stem relay's timer kinds. The numbers are high to avoid colliding with those of the wrapped layer. */
const TIMER = { embargo: 254, epoch: 255 } as const
/** The byte limit for stem messages that have been forwarded but not yet broadcast. */
const MAX_EMBARGOED_BYTES = 64 * 1024 * 1024

/** A forwarded stem message that has not been broadcast yet. */
interface EmbargoedMessage {
  readonly body: Uint8Array
  readonly from: PeerId
  readonly timer: TimerId
}

/** Counters of the stem relay, for metrics. */
export interface StemCounters {
  /** The number of messages that this node has sent along a stem, including messages that it published. */
  forwarded: number
  /** Messages that this node broadcast (fluffed), for any reason. */
  fluffed: number
  /** The number of stem messages whose embargo expired: no other node broadcast them in time, so this node did. */
  embargoes: number
  /** The number of messages that this node broadcast because their stem path formed a loop. */
  loops: number
  /** Messages that were malformed, too large, not accepted or already delivered. */
  rejected: number
}

/**
 * Wraps a broadcast layer to hide the origin of messages (Dandelion++; BIP156). A message first follows a single random
 * path (the stem), and is then broadcast (the fluff). If the broadcast does not arrive in time, a node on the stem
 * broadcasts the message itself. See the relay README for deviations from BIP156.
 *
 * @example
 * const hash = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest()
 * const relay = new StemRelay(env, sampler, hash, (inner) => new AnnounceRelay(inner, sampler, { hash }))
 */
export class StemRelay implements Layer, Dissemination {
  readonly #env: Env
  readonly #hash: Hash
  readonly #options: StemOptions
  readonly #accepts: (payload: Uint8Array, from: PeerId) => boolean
  readonly #routes: StemRoutes
  readonly #inner: Layer & Dissemination
  readonly #embargoed = new Map<number, EmbargoedMessage>()
  #embargoedBytes = 0
  readonly #countByPeer = new Map<PeerId, number>()
  readonly #delivered: BoundedMap<number, true>
  readonly #counters: StemCounters = { forwarded: 0, fluffed: 0, embargoes: 0, loops: 0, rejected: 0 }

  /**
   * @param sampler - Provides the neighbors. Neighbor links must be symmetric, and the sampler must emit an event when
   *   they change.
   * @param createInner - Creates the inner broadcast layer, which may use timer kinds below 254. Route the inner
   *   layer's messages to the `StemRelay`.
   * @param accepts - Validates a payload that arrives on a stem. The inner layer validates broadcast payloads itself.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
   */
  constructor(
    env: Env,
    sampler: PeerSampler,
    hash: Hash,
    createInner: (env: Env) => Layer & Dissemination,
    options: Partial<StemOptions> = {},
    accepts: (payload: Uint8Array, from: PeerId) => boolean = () => true,
  ) {
    this.#accepts = accepts
    this.#env = env
    this.#hash = hash
    this.#options = stemOptions(options)
    this.#routes = new StemRoutes(sampler, this.#options.stemPeers, () => env.random())
    this.#delivered = new BoundedMap(this.#options.maxSeenIds)
    this.#inner = createInner(new InnerEnv(env, (event) => this.#onFluff(event)))
  }

  get counters(): Readonly<StemCounters> {
    return this.#counters
  }

  /** The number of forwarded stem messages that have not been broadcast yet. */
  get embargoed(): number {
    return this.#embargoed.size
  }

  start(): void {
    this.#routes.renew(this.#options.fluffProbability)
    this.#env.setTimer(randomFloat(() => this.#env.random()) * this.#options.epochMs, TIMER.epoch, 0)
    this.#inner.start()
  }

  /**
   * @param hasStem - Pass `false` to skip the stem phase. This is faster, but does not hide the message's origin.
   * @throws {RangeError} If the payload is too large.
   */
  broadcast(payload: Uint8Array, hasStem = true): number {
    const { maxPayloadBytes } = this.#options
    if (payload.length > maxPayloadBytes) {
      throw new RangeError(`the payload is ${payload.length} bytes, but the limit is ${maxPayloadBytes}`)
    }
    const body = salted(payload, () => this.#env.random())
    const id = contentId(this.#hash, body)
    this.#deliver({ id, from: this.#env.self, hops: 0, payload })
    if (hasStem)
      this.#forward(this.#env.self, id, body) // whatever this node's role is
    else this.#fluff(id, body)
    return id
  }

  onMessage(from: PeerId, message: Message): void {
    if (message.tag === RELAY_TAGS.stem) this.#onStem(from, (message as Stem).body)
    else this.#inner.onMessage(from, message)
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.embargo) this.#onEmbargo(key)
    else if (kind === TIMER.epoch) this.#onEpoch()
    else this.#inner.onTimer(kind, key)
  }

  onEvent(event: LayerEvent): void {
    const { type, peer, isUp } = event as NeighborEvent
    if (type === 'neighbor' && !isUp) this.#routes.forget(peer)
    this.#inner.onEvent(event)
  }

  #onEpoch(): void {
    this.#routes.renew(this.#options.fluffProbability)
    this.#env.setTimer(this.#options.epochMs, TIMER.epoch, 0)
  }

  #onStem(from: PeerId, body: Uint8Array): void {
    const size = body.length - SALT_BYTES
    if (size < 0 || size > this.#options.maxPayloadBytes) return this.#reject()
    const id = contentId(this.#hash, body)
    if (this.#embargoed.has(id)) {
      this.#counters.loops++
      this.#fluff(id, body)
    } else if (this.#delivered.has(id) || !this.#accepts(stripSalt(body), from)) this.#reject()
    else if (this.#routes.fluffs || !this.#hasRoomFor(from)) this.#fluff(id, body)
    else this.#forward(from, id, body)
  }

  #reject(): void {
    this.#counters.rejected++
  }

  #hasRoomFor(from: PeerId): boolean {
    const { maxEmbargoed, maxEmbargoedPerPeer } = this.#options
    return (
      this.#embargoedBytes < MAX_EMBARGOED_BYTES &&
      this.#embargoed.size < maxEmbargoed &&
      (this.#countByPeer.get(from) ?? 0) < maxEmbargoedPerPeer
    )
  }

  #forward(from: PeerId, id: number, body: Uint8Array): void {
    const to = this.#routes.next(from)
    if (to === undefined) return this.#fluff(id, body)
    const { embargoMinMs, embargoMeanMs } = this.#options
    const waitMs = embargoMinMs - ln((this.#env.random() + 0.5) / 0x100000000) * embargoMeanMs
    this.#embargoed.set(id, { body, from, timer: this.#env.setTimer(waitMs, TIMER.embargo, id) })
    this.#countByPeer.set(from, (this.#countByPeer.get(from) ?? 0) + 1)
    this.#embargoedBytes += body.length
    this.#counters.forwarded++
    const stem: Stem = { tag: RELAY_TAGS.stem, body }
    this.#env.send(to, stem, this.#env.sizeOf(stem) <= this.#env.packetBudget ? 'datagram' : 'stream')
  }

  #onEmbargo(id: number): void {
    const embargoed = this.#embargoed.get(id)
    if (embargoed === undefined) return
    this.#counters.embargoes++
    this.#fluff(id, embargoed.body)
  }

  #fluff(id: number, body: Uint8Array): void {
    this.#release(id)
    this.#counters.fluffed++
    this.#inner.broadcast(body)
  }

  /** Handles an event from the inner layer: deduplicates deliveries and passes other events through. */
  #onFluff(event: LayerEvent): void {
    const delivery = event as DeliveredEvent
    if (delivery.type !== 'delivered') return this.#env.emit(event)
    const { from, hops, payload: body } = delivery
    if (body.length < SALT_BYTES) return this.#reject()
    const id = contentId(this.#hash, body)
    this.#release(id)
    if (!this.#delivered.has(id)) this.#deliver({ id, from, hops, payload: stripSalt(body) })
  }

  #release(id: number): void {
    const embargoed = this.#embargoed.get(id)
    if (embargoed === undefined) return
    this.#env.clearTimer(embargoed.timer)
    this.#embargoed.delete(id)
    this.#embargoedBytes -= embargoed.body.length
    const left = (this.#countByPeer.get(embargoed.from) ?? 1) - 1
    if (left > 0) this.#countByPeer.set(embargoed.from, left)
    else this.#countByPeer.delete(embargoed.from)
  }

  #deliver(message: Omit<DeliveredEvent, 'type'>): void {
    this.#delivered.set(message.id, true)
    const event: DeliveredEvent = { type: 'delivered', ...message }
    this.#env.emit(event)
  }
}

/** The inner layer's environment. It routes that layer's events to the stem relay. */
class InnerEnv extends WrappedEnv {
  readonly #onEmit: (event: LayerEvent) => void

  constructor(outer: Env, onEmit: (event: LayerEvent) => void) {
    super(outer)
    this.#onEmit = onEmit
  }

  override emit(event: LayerEvent): void {
    this.#onEmit(event)
  }
}
