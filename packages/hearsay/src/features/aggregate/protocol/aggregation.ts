import { BoundedMap, randomFloat, randomUint48, StepLimit, utf8Length } from 'hearsay-common'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import type { AggregatedEvent, Aggregates } from './aggregates.ts'
import { Mass } from './mass.ts'
import {
  AGGREGATION_TAGS,
  type AggregationMessage,
  type MassHandover,
  type Push,
  type PushResponse,
  type Share,
} from './messages.ts'
import { type AggregationOptions, aggregationOptions } from './options.ts'
import { isValidMessage, MAX_NAME_BYTES } from './validate.ts'

const TIMER = { cycle: 0, retry: 1 } as const
/** How many times per period an unanswered push is retransmitted. */
const RETRIES_PER_PERIOD = 4
/**
 * The sender can give up on an unresponsive peer after this many attempts to send a push. The published algorithm has
 * no such limit.
 */
const MAX_ATTEMPTS = 8
/** The maximum number of peers that a leaving node asks to take over its partial sums and weights. */
const HANDOVER_PEERS = 3
/** The maximum number of responses cached per epoch. A cached response is sent again if its push is retransmitted. */
const MAX_CACHED_RESPONSES = 1024

/**
 * This node's value for a quantity, or a function that returns the value. The function is called once per epoch. If it
 * returns undefined or a non-finite number, the node contributes no value but still receives the aggregate.
 */
export type QuantitySource = number | (() => number | undefined)

/** A push that the peer has not yet acknowledged. */
interface PendingPush {
  readonly to: PeerId
  readonly share: Share
  readonly isHandover: boolean
  attempts: number
}

/**
 * Gossip-based aggregation: estimates the cluster size and each quantity's mean, sum, extremes and quantiles.
 *
 * Each node starts with a mass, which holds its values and their weights. Random pairs of nodes then exchange half of
 * their mass until all estimates converge. Every epoch restarts from fresh values, so errors from crashes and lost
 * messages do not accumulate. The layer sends messages only if some node has registered a quantity. See README.md for
 * deviations from the papers.
 *
 * Sources: Jelasity, Montresor, Babaoglu, "Gossip-based Aggregation in Large Dynamic Networks", ACM TOCS 23(3), 2005
 * (push-pull); Kempe, Dobra, Gehrke, "Gossip-Based Computation of Aggregate Information", FOCS 2003 (push-sum).
 *
 * @example
 * const aggregation = new Aggregation(env, sampler)
 */
export class Aggregation implements Layer<AggregationMessage> {
  readonly eventTypes: readonly string[] = []
  readonly #env: Env<AggregationMessage>
  readonly #sampler: PeerSampler
  readonly #options: AggregationOptions
  readonly #epochMs: number
  readonly #random: () => number
  readonly #sources = new Map<string, QuantitySource>()
  /** Quantities to which this node has contributed in the current epoch. */
  readonly #contributed = new Set<string>()
  readonly #pendingPushes = new Map<number, PendingPush>()
  #responses = new BoundedMap<number, PushResponse | undefined>(MAX_CACHED_RESPONSES)
  #mass: Mass
  readonly #epochs = new StepLimit()
  #epoch = 0
  #startedAt = 0
  #latest: Aggregates | undefined
  #isIdle = false
  #rejected = 0
  /** The peers that this node can still ask to take over its {@link Mass}. Undefined unless the node is leaving. */
  #successors: PeerId[] | undefined

  /** @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(env: Env<AggregationMessage>, sampler: PeerSampler, options: Partial<AggregationOptions> = {}) {
    this.#env = env
    this.#sampler = sampler
    this.#options = aggregationOptions(options)
    this.#epochMs = this.#options.cycles * this.#options.periodMs
    this.#random = () => env.random()
    this.#mass = new Mass(this.#options.maxQuantities)
  }

  /** The results of the last completed epoch. Undefined while the layer is idle. */
  get latest(): Aggregates | undefined {
    return this.#latest
  }

  /** The number of invalid messages dropped. */
  get rejected(): number {
    return this.#rejected
  }

  /**
   * Whether this node is waiting for a peer's response. After {@link leave}, this stays `true` until the node has
   * handed its {@link Mass} to a peer.
   */
  get isExchanging(): boolean {
    return this.#pendingPushes.size > 0
  }

  /**
   * Stops aggregating. Hands this node's partial sums and weights to a peer, so that the current epoch's result stays
   * exact.
   */
  leave(): void {
    this.#successors ??= this.#isIdle ? [] : [...this.#sampler.sample(HANDOVER_PEERS)]
    this.#handOver()
  }

  /**
   * Sets this node's value for a quantity. For an existing quantity, the value takes effect in the next epoch. For a
   * new quantity, the value takes effect at once if it is set during the first third of an epoch.
   * @throws {RangeError} If the value is not finite, the name exceeds 128 bytes, or `maxQuantities` is reached.
   */
  set(name: string, source: QuantitySource): void {
    if (typeof source === 'number' && !Number.isFinite(source))
      throw new RangeError(`the value of ${name} is ${source}, but must be a finite number`)
    if (utf8Length(name) > MAX_NAME_BYTES)
      throw new RangeError(`the name of a quantity must not exceed ${MAX_NAME_BYTES} bytes`)
    if (!this.#sources.has(name) && this.#sources.size >= this.#options.maxQuantities)
      throw new RangeError(`cannot add ${name}: the limit of ${this.#sources.size} quantities is reached`)
    this.#sources.set(name, source)
    if (this.#isIdle) this.#wake()
    else if (this.#mass.weight > 0 && this.#canContribute) this.#contribute(name, source)
  }

  /** Unregisters a quantity, effective from the next epoch. */
  withdraw(name: string): void {
    this.#sources.delete(name)
  }

  start(): void {
    this.#isIdle = true
    if (this.#sources.size > 0) this.#wake()
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.retry) this.#retryPush(key)
    else if (this.#successors === undefined) this.#cycle()
    this.#handOver()
  }

  onMessage(from: PeerId, message: AggregationMessage): void {
    if (!isValidMessage(message, this.#options.maxQuantities) || !this.#epochs.admits(message.epoch)) {
      this.#rejected++
      return
    }
    const { epoch, ageMs } = message
    if (epoch > this.#epoch) this.#startEpoch(epoch, ageMs)
    const isCurrent = epoch === this.#epoch
    if (isCurrent) this.#startedAt = Math.min(this.#startedAt, this.#env.now() - ageMs)
    if (message.tag !== AGGREGATION_TAGS.response) this.#onPush(from, message, isCurrent)
    else if (isCurrent) this.#onResponse(message)
    if (this.#successors !== undefined) this.#handOver()
    else if (this.#isIdle && this.#ageMs < this.#epochMs) this.#follow()
  }

  onEvent(): void {}

  get #ageMs(): number {
    return this.#env.now() - this.#startedAt
  }

  /** Whether a value added now still has time to spread to all nodes before the epoch ends. */
  get #canContribute(): boolean {
    return this.#successors === undefined && this.#ageMs < this.#epochMs / 3
  }

  /** Starts a new epoch. This also wakes idle peers. */
  #wake(): void {
    this.#startEpoch(this.#epoch + 1, 0)
    this.#run()
  }

  /**
   * Joins an epoch that a peer started. Also gossips immediately, so that other nodes learn of the epoch in time to add
   * their values.
   */
  #follow(): void {
    this.#run()
    this.#exchange()
  }

  #run(): void {
    this.#isIdle = false
    this.#env.setTimer(randomFloat(this.#random) * this.#options.periodMs, TIMER.cycle, 0)
  }

  /** Stops gossiping. Called when an epoch ends and no node has contributed a value. */
  #goIdle(): void {
    this.#finishEpoch()
    this.#isIdle = true
    this.#latest = undefined
    this.#pendingPushes.clear()
  }

  #startEpoch(epoch: number, ageMs: number): void {
    this.#finishEpoch()
    this.#epoch = epoch
    this.#startedAt = this.#env.now() - ageMs
    this.#mass = new Mass(this.#options.maxQuantities)
    this.#responses = new BoundedMap(MAX_CACHED_RESPONSES)
    this.#pendingPushes.clear()
    this.#contributed.clear()
    if (!this.#canContribute) return // too late to contribute: only relays the mass of other nodes
    this.#mass.join(this.#random)
    for (const [name, source] of this.#sources) this.#contribute(name, source)
  }

  /** Emits the results of the current epoch, if at least two thirds of the epoch have passed. */
  #finishEpoch(): void {
    if (this.#isIdle || this.#mass.weight === 0 || this.#ageMs < (this.#epochMs * 2) / 3) return
    this.#latest = this.#mass.result(this.#epoch)
    const { quantities } = this.#latest
    const omitted = [...this.#contributed].filter((name) => !quantities.has(name))
    const event: AggregatedEvent = { type: 'aggregated', aggregates: this.#latest, omitted }
    this.#env.emit(event)
  }

  #contribute(name: string, source: QuantitySource): void {
    if (this.#contributed.has(name)) return
    const value = typeof source === 'number' ? source : source()
    if (value === undefined || !Number.isFinite(value)) return
    this.#contributed.add(name)
    this.#mass.contribute(name, value)
  }

  #cycle(): void {
    if (this.#ageMs >= this.#epochMs) {
      if (this.#sources.size === 0 && this.#mass.isEmpty) return this.#goIdle()
      this.#startEpoch(this.#epoch + 1, 0)
    }
    this.#env.setTimer(this.#options.periodMs, TIMER.cycle, 0)
    this.#exchange()
  }

  #exchange(): void {
    const [peer] = this.#sampler.sample(1)
    if (peer !== undefined) this.#startPush({ to: peer, share: this.#mass.split(), isHandover: false, attempts: 0 })
  }

  /**
   * Sends this node's whole {@link Mass} to a peer when this node leaves. Waits for pending exchanges first, because
   * their responses would add to the mass.
   */
  #handOver(): void {
    const to = this.isExchanging || this.#mass.weight === 0 ? undefined : this.#successors?.pop()
    if (to === undefined) return
    const share = this.#mass.toShare()
    this.#mass = new Mass(this.#options.maxQuantities)
    this.#startPush({ to, share, isHandover: true, attempts: 0 })
  }

  #startPush(pending: PendingPush): void {
    this.#push(randomUint48(this.#random), pending)
  }

  #push(id: number, pending: PendingPush): void {
    const { to, share, isHandover } = pending
    const wantsResponse = isHandover || this.#options.method === 'push-pull'
    const fields = { epoch: this.#epoch, ageMs: this.#ageMs, id, share }
    if (isHandover) this.#send(to, { tag: AGGREGATION_TAGS.handover, ...fields })
    else this.#send(to, { tag: AGGREGATION_TAGS.push, ...fields, wantsResponse })
    if (!wantsResponse) return
    this.#pendingPushes.set(id, pending)
    pending.attempts++
    this.#env.setTimer(this.#options.periodMs / RETRIES_PER_PERIOD, TIMER.retry, id)
  }

  /**
   * Retransmits an unanswered push, or gives up and reclaims the pushed share. Reclaiming a share that the peer has
   * already merged would count the share twice. This node therefore keeps retrying as long as the peer is live, unless
   * this node is leaving.
   */
  #retryPush(id: number): void {
    const pending = this.#pendingPushes.get(id)
    if (pending === undefined) return
    const mayWait = this.#successors === undefined && this.#sampler.includes?.(pending.to) === true
    if (pending.attempts < MAX_ATTEMPTS || mayWait) this.#push(id, pending)
    else if (this.#pendingPushes.delete(id)) this.#mass.merge(pending.share)
  }

  #onPush(from: PeerId, push: Push | MassHandover, isCurrent: boolean): void {
    if (isCurrent && !this.#responses.has(push.id)) this.#responses.set(push.id, this.#mergePush(push))
    const response = isCurrent ? this.#responses.get(push.id) : this.#createResponse(push.id, undefined)
    if (response !== undefined) this.#send(from, response)
  }

  /** Merges a peer's push into this node's mass, and returns the response to send, if any. */
  #mergePush(push: Push | MassHandover): PushResponse | undefined {
    if (this.#successors !== undefined) return this.#createResponse(push.id, undefined)
    const isHandover = push.tag === AGGREGATION_TAGS.handover
    const returned = isHandover ? new Mass(0).toShare() : push.wantsResponse ? this.#mass.split() : undefined
    this.#mass.merge(push.share)
    return returned && this.#createResponse(push.id, returned)
  }

  /** Handles the response to a push. If the peer refused the push, this node takes its share back. */
  #onResponse({ id, share }: PushResponse): void {
    const pending = this.#pendingPushes.get(id)
    if (pending === undefined) return
    this.#pendingPushes.delete(id)
    this.#mass.merge(share ?? pending.share)
  }

  #createResponse(id: number, share: Share | undefined): PushResponse {
    return { tag: AGGREGATION_TAGS.response, epoch: this.#epoch, ageMs: this.#ageMs, id, share }
  }

  #send(to: PeerId, message: AggregationMessage): void {
    this.#env.send(to, message, packetChannel(this.#env, message))
  }
}
