import type { PeerId } from 'hearsay/core'
import type { PeerScoreOptions, TopicScoreOptions } from './score-options.ts'
import { decayed, TopicScore } from './topic-score.ts'

/** Supplies the scoring inputs that the protocol cannot observe by itself. */
export interface ScoreSources {
  /** Returns a topic's score options, or `undefined` if the topic is not scored. The result is cached. */
  readonly topicScoreOf?: (topic: string) => TopicScoreOptions | undefined
  /** Returns the application-specific score of a peer (P5 in the specification). */
  readonly applicationScoreOf?: (peer: PeerId) => number
  /** Returns the address that a peer connects from, for the colocation penalty (P6 in the specification). */
  readonly addressOf?: (peer: PeerId) => string | undefined
}

interface Entry {
  readonly topics: Map<string, TopicScore>
  readonly address: string | undefined
  behavior: number
  /** The cached score, or `undefined` if it must be recomputed. */
  known: number | undefined
  /** When the peer left, or `undefined` while it is connected. */
  leftAt: number | undefined
}

/**
 * Computes peer scores (libp2p/specs, gossipsub v1.1, "Peer scoring", P1 to P7). Penalties take effect immediately.
 * Rewards take effect at the next call of `decay`.
 */
export class PeerScores {
  readonly #options: PeerScoreOptions
  readonly #sources: ScoreSources
  readonly #entries = new Map<PeerId, Entry>()
  readonly #topics = new Map<string, TopicScoreOptions | undefined>()
  readonly #perAddress = new Map<string, number>()
  #retainedCount = 0

  constructor(options: PeerScoreOptions, sources: ScoreSources = {}) {
    this.#options = options
    this.#sources = sources
  }

  /** The number of peers with a score, including departed peers. */
  get size(): number {
    return this.#entries.size
  }

  add(peer: PeerId): void {
    const known = this.#entries.get(peer)
    if (known?.leftAt === undefined && known !== undefined) return
    if (known !== undefined) this.#retainedCount--
    const address = this.#sources.addressOf?.(peer)
    const entry = known ?? { topics: new Map<string, TopicScore>(), behavior: 0, known: 0 }
    this.#entries.set(peer, { ...entry, address, known: undefined, leftAt: undefined })
    if (address !== undefined) this.#count(address, 1)
  }

  /** Removes a peer. If its score is negative, the score is kept in case the peer returns. */
  remove(peer: PeerId, now: number): void {
    const entry = this.#entries.get(peer)
    if (entry === undefined || entry.leftAt !== undefined) return
    const isBad = this.scoreOf(peer) < 0
    if (entry.address !== undefined) this.#count(entry.address, -1)
    this.#entries.delete(peer)
    if (!isBad || this.#options.maxRetained === 0) return
    for (const topic of entry.topics.values()) topic.clearRewards()
    this.#entries.set(peer, { ...entry, address: undefined, leftAt: now }) // reinserted as the newest
    if (++this.#retainedCount > this.#options.maxRetained) this.#forgetOldest()
  }

  graft(peer: PeerId, topic: string, now: number): void {
    this.#topic(peer, topic)?.graft(now)
  }

  prune(peer: PeerId, topic: string): void {
    const entry = this.#entries.get(peer)
    entry?.topics.get(topic)?.prune()
    if (entry !== undefined) entry.known = undefined
  }

  /** Records that `peer` was the first to deliver a message. */
  deliverFirst(peer: PeerId, topic: string): void {
    this.#topic(peer, topic)?.deliverFirst()
  }

  /**
   * Records a duplicate message. `afterMs` is the delay between the first copy and this one. The peer gets credit only
   * if the delay is short.
   */
  deliverDuplicate(peer: PeerId, topic: string, afterMs: number): void {
    const score = this.#topic(peer, topic)
    if (score !== undefined && afterMs <= score.meshDeliveriesWindowMs) score.deliver()
  }

  deliverInvalid(peer: PeerId, topic: string): void {
    const score = this.#topic(peer, topic)
    if (score === undefined) return
    score.deliverInvalid()
    ;(this.#entries.get(peer) as Entry).known = undefined
  }

  /** Adds behavior penalties to a peer (P7 in the specification). `times` is the number of penalties. */
  penalize(peer: PeerId, times: number): void {
    const entry = this.#entries.get(peer)
    if (entry === undefined || times === 0) return
    entry.behavior += times
    entry.known = undefined
  }

  /** Returns a peer's score, or 0 for an unknown peer. */
  scoreOf(peer: PeerId): number {
    const entry = this.#entries.get(peer)
    if (entry === undefined) return 0
    return (entry.known ??= this.#evaluate(peer, entry))
  }

  /** Decays all counters. Call it every `decayMs`. */
  decay(now: number): void {
    const { decayToZero, behaviorDecay, retainMs } = this.#options
    for (const [peer, entry] of this.#entries) {
      if (entry.leftAt === undefined) this.#decayOne(entry, now, decayToZero, behaviorDecay)
      else if (now - entry.leftAt >= retainMs) this.#forget(peer)
    }
  }

  #decayOne(entry: Entry, now: number, toZero: number, behaviorDecay: number): void {
    if (entry.known === 0 && entry.topics.size + entry.behavior === 0 && this.#isPlain(entry)) return
    entry.behavior = decayed(entry.behavior, behaviorDecay, toZero)
    for (const [topic, score] of entry.topics) {
      score.decay(now, toZero)
      if (score.isEmpty) entry.topics.delete(topic)
    }
    entry.known = undefined
  }

  /** Returns whether a peer's score depends only on the peer's own behavior. */
  #isPlain({ address }: Entry): boolean {
    return address === undefined && this.#sources.applicationScoreOf === undefined
  }

  #evaluate(peer: PeerId, entry: Entry): number {
    const { topicScoreCap, applicationWeight, behaviorThreshold, behaviorWeight } = this.#options
    let topics = 0
    for (const score of entry.topics.values()) topics += score.value
    if (topicScoreCap > 0) topics = Math.min(topicScoreCap, topics)
    const application = this.#sources.applicationScoreOf?.(peer) ?? 0
    const excess = Math.max(0, entry.behavior - behaviorThreshold)
    return topics + applicationWeight * application + this.#colocation(entry) + behaviorWeight * excess * excess
  }

  #colocation({ address }: Entry): number {
    if (address === undefined) return 0
    const { colocationWeight, colocationThreshold } = this.#options
    const surplus = Math.max(0, (this.#perAddress.get(address) ?? 0) - colocationThreshold)
    return colocationWeight * surplus * surplus
  }

  #topic(peer: PeerId, topic: string): TopicScore | undefined {
    const entry = this.#entries.get(peer)
    const known = entry?.topics.get(topic)
    if (known !== undefined || entry === undefined) return known
    const options = this.#topicOptions(topic)
    if (options === undefined) return undefined
    const score = new TopicScore(options)
    entry.topics.set(topic, score)
    return score
  }

  #topicOptions(topic: string): TopicScoreOptions | undefined {
    if (this.#topics.has(topic)) return this.#topics.get(topic)
    const options = this.#sources.topicScoreOf?.(topic)
    if (this.#topics.size >= MAX_TOPICS) this.#topics.clear()
    this.#topics.set(topic, options)
    return options
  }

  #count(address: string, by: number): void {
    const count = (this.#perAddress.get(address) ?? 0) + by
    if (count > 0) this.#perAddress.set(address, count)
    else this.#perAddress.delete(address)
  }

  #forgetOldest(): void {
    for (const [peer, { leftAt }] of this.#entries) if (leftAt !== undefined) return this.#forget(peer)
  }

  #forget(peer: PeerId): void {
    this.#entries.delete(peer)
    this.#retainedCount--
  }
}

/** Maximum topics whose score options are cached. */
const MAX_TOPICS = 4096
