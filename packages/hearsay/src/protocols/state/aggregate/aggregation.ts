import { RecentMap } from '../../../base/recent-map.ts'
import { uint48, unit } from '../../../base/rng.ts'
import { utf8Length } from '../../../base/utf8.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { AGGREGATION_TAGS } from '../../../core/tags.ts'
import type { AggregatedEvent, Aggregates } from './aggregates.ts'
import { isSound, MAX_NAME_BYTES } from './is-sound.ts'
import { Mass } from './mass.ts'
import type { AggregationMessage, Answer, Push, Share } from './messages.ts'
import { type AggregationOptions, aggregationOptions } from './options.ts'

const TIMER = { cycle: 0, retry: 1 } as const
/** Who does not answer is asked again so often in a period. */
const TRIES_A_PERIOD = 4
/** How often a share is offered before the peer is taken for dead and the share taken back. Our choice. */
const TRIES = 8
/** Exchanges of an epoch that are remembered; about one comes in each cycle. */
const MAX_REMEMBERED = 1024

/**
 * What a node has of a quantity: a value, or who is asked for it whenever an epoch begins. Undefined, or what is not
 * finite, is none: then the node only wants to know what others have.
 */
export type Source = number | (() => number | undefined)

/** A share that somebody was given and has not answered. */
interface Offer {
  readonly to: PeerId
  readonly share: Share
  tries: number
}

/**
 * What the cluster knows of itself without a centre: how many nodes there are, and of each quantity its mean, sum,
 * extremes and quantiles. Everybody puts in what it has, then random pairs give each other half of all they hold, until
 * it looks the same everywhere (Jelasity, Montresor, Babaoglu, "Gossip-based Aggregation in Large Dynamic Networks", ACM
 * TOCS 23(3), 2005; one-way: Kempe, Dobra, Gehrke, "Gossip-Based Computation of Aggregate Information", FOCS 2003). An
 * epoch later all begin anew, so that no crash or loss is remembered for ever. Where nobody has or wants a quantity all
 * sleep, and send nothing. Deviations: README.md.
 */
export class Aggregation implements Layer<AggregationMessage> {
  readonly hears: readonly string[] = []
  readonly #env: Env<AggregationMessage>
  readonly #sampler: PeerSampler
  readonly #options: AggregationOptions
  readonly #epochMs: number
  readonly #random: () => number
  readonly #sources = new Map<string, Source>()
  /** Quantities to which this node has contributed in this epoch. */
  readonly #contributed = new Set<string>()
  readonly #offers = new Map<number, Offer>()
  #answers = new RecentMap<number, Answer | undefined>(MAX_REMEMBERED)
  #mass: Mass
  #epoch = 0
  #beganAt = 0
  #latest: Aggregates | undefined
  #isAsleep = false
  #refused = 0

  /** @throws OptionError */
  constructor(env: Env<AggregationMessage>, sampler: PeerSampler, options: Partial<AggregationOptions> = {}) {
    this.#env = env
    this.#sampler = sampler
    this.#options = aggregationOptions(options)
    this.#epochMs = this.#options.cycles * this.#options.periodMs
    this.#random = () => env.random()
    this.#mass = new Mass(this.#options.maxQuantities)
  }

  /** The result of the last epoch that this node has seen end; undefined while it sleeps. */
  get latest(): Aggregates | undefined {
    return this.#latest
  }

  /** Messages that made no sense and were thrown away. */
  get refused(): number {
    return this.#refused
  }

  /**
   * What this node has of a quantity, from the next epoch on; of a new quantity from this one on, if it has just begun.
   * @throws RangeError for a value that is not finite, a name of more than 128 bytes, or one quantity too many
   */
  set(name: string, source: Source): void {
    if (typeof source === 'number' && !Number.isFinite(source))
      throw new RangeError(`${name}: ${source} is no value to aggregate`)
    if (utf8Length(name) > MAX_NAME_BYTES)
      throw new RangeError(`a quantity's name has more than ${MAX_NAME_BYTES} bytes`)
    if (!this.#sources.has(name) && this.#sources.size >= this.#options.maxQuantities)
      throw new RangeError(`there are ${this.#sources.size} quantities already: no room for ${name}`)
    this.#sources.set(name, source)
    if (this.#isAsleep) this.#wake()
    else if (this.#mass.weight > 0 && this.#isYoung) this.#contribute(name, source)
  }

  /** This node neither has nor wants the quantity any more, from the next epoch on. */
  withdraw(name: string): void {
    this.#sources.delete(name)
  }

  start(): void {
    this.#isAsleep = true
    if (this.#sources.size > 0) this.#wake()
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.retry) this.#offerAgain(key)
    else this.#cycle()
  }

  onMessage(from: PeerId, message: AggregationMessage): void {
    if (!isSound(message, this.#options.maxQuantities)) {
      this.#refused++
      return
    }
    const { epoch, ageMs } = message
    if (epoch > this.#epoch) this.#begin(epoch, ageMs)
    const isCurrent = epoch === this.#epoch
    if (isCurrent) this.#beganAt = Math.min(this.#beganAt, this.#env.now() - ageMs)
    if (message.tag === AGGREGATION_TAGS.push) this.#onPush(from, message, isCurrent)
    else if (isCurrent) this.#onAnswer(message)
    if (this.#isAsleep && this.#ageMs < this.#epochMs) this.#follow()
  }

  onEvent(): void {}

  get #ageMs(): number {
    return this.#env.now() - this.#beganAt
  }

  /** Whether what is put in now has time enough to spread evenly. */
  get #isYoung(): boolean {
    return this.#ageMs < this.#epochMs / 3
  }

  /** Begins an epoch, for all who sleep as well. */
  #wake(): void {
    this.#begin(this.#epoch + 1, 0)
    this.#run()
  }

  /** Somebody has begun an epoch. It is passed on at once: all must hear of it while it is young. */
  #follow(): void {
    this.#run()
    this.#exchange()
  }

  #run(): void {
    this.#isAsleep = false
    this.#env.setTimer(unit(this.#random) * this.#options.periodMs, TIMER.cycle, 0)
  }

  /** Nobody has or wants anything, as far as this node has heard. */
  #sleep(): void {
    this.#conclude()
    this.#isAsleep = true
    this.#latest = undefined
    this.#offers.clear()
  }

  #begin(epoch: number, ageMs: number): void {
    this.#conclude()
    this.#epoch = epoch
    this.#beganAt = this.#env.now() - ageMs
    this.#mass = new Mass(this.#options.maxQuantities)
    this.#answers = new RecentMap(MAX_REMEMBERED)
    this.#offers.clear()
    this.#contributed.clear()
    if (!this.#isYoung) return // it passes on what others have put in
    this.#mass.join(this.#random)
    for (const [name, source] of this.#sources) this.#contribute(name, source)
  }

  /** The epoch is over for this node: it has a result, unless it was cut short. */
  #conclude(): void {
    if (this.#isAsleep || this.#mass.weight === 0 || this.#ageMs < (this.#epochMs * 2) / 3) return
    this.#latest = this.#mass.result(this.#epoch)
    const event: AggregatedEvent = { type: 'aggregated', aggregates: this.#latest }
    this.#env.emit(event)
  }

  #contribute(name: string, source: Source): void {
    if (this.#contributed.has(name)) return
    const value = typeof source === 'number' ? source : source()
    if (value === undefined || !Number.isFinite(value)) return
    this.#contributed.add(name)
    this.#mass.contribute(name, value)
  }

  #cycle(): void {
    if (this.#ageMs >= this.#epochMs) {
      if (this.#sources.size === 0 && this.#mass.isEmpty) return this.#sleep()
      this.#begin(this.#epoch + 1, 0)
    }
    this.#env.setTimer(this.#options.periodMs, TIMER.cycle, 0)
    this.#exchange()
  }

  #exchange(): void {
    const [peer] = this.#sampler.sample(1)
    if (peer !== undefined) this.#offer(peer)
  }

  #offer(to: PeerId): void {
    const id = uint48(this.#random)
    const offer: Offer = { to, share: this.#mass.give(), tries: 0 }
    if (this.#options.method === 'push-pull') this.#offers.set(id, offer)
    this.#push(id, offer)
  }

  #push(id: number, offer: Offer): void {
    const { to, share } = offer
    const wantsAnswer = this.#options.method === 'push-pull'
    this.#send(to, { tag: AGGREGATION_TAGS.push, epoch: this.#epoch, ageMs: this.#ageMs, id, share, wantsAnswer })
    if (!wantsAnswer) return
    offer.tries++
    this.#env.setTimer(this.#options.periodMs / TRIES_A_PERIOD, TIMER.retry, id)
  }

  /** Who does not answer is asked again, and in the end taken for one that never got anything. */
  #offerAgain(id: number): void {
    const offer = this.#offers.get(id)
    if (offer === undefined) return
    if (offer.tries < TRIES) this.#push(id, offer)
    else if (this.#offers.delete(id)) this.#mass.take(offer.share)
  }

  #onPush(from: PeerId, push: Push, isCurrent: boolean): void {
    if (isCurrent && !this.#answers.has(push.id)) this.#answers.set(push.id, this.#take(push))
    const answer = isCurrent ? this.#answers.get(push.id) : this.#answer(push.id, undefined)
    if (answer !== undefined) this.#send(from, answer)
  }

  /** Each gives half of what it had before, so that both have the same afterwards. */
  #take({ id, share, wantsAnswer }: Push): Answer | undefined {
    const answer = wantsAnswer ? this.#answer(id, this.#mass.give()) : undefined
    this.#mass.take(share)
    return answer
  }

  #onAnswer({ id, share }: Answer): void {
    if (share !== undefined && this.#offers.delete(id)) this.#mass.take(share)
  }

  #answer(id: number, share: Share | undefined): Answer {
    return { tag: AGGREGATION_TAGS.answer, epoch: this.#epoch, ageMs: this.#ageMs, id, share }
  }

  #send(to: PeerId, message: AggregationMessage): void {
    this.#env.send(to, message, packetChannel(this.#env, message))
  }
}
