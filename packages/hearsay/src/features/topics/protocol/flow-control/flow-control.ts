import type { Env, PeerId } from '../../../../core/env.ts'
import type { Layer } from '../../../../core/layer.ts'
import { MAX_TOPIC_BYTES } from '../messages.ts'
import { StallBudget } from '../stall-budget.ts'
import { FLOW_TAGS, type Pause, type ResumedEvent } from './protocol.ts'

/** How long a pause lasts unless it is renewed. Pauses expire so that a crashed subscriber cannot block publishers. */
const PAUSE_MS = 3000
const RENEW_MS = 1000
/** The longest pause that a subscriber can request. A request for more is reduced to this value. */
const MAX_PAUSE_MS = 10_000
/**
 * This node tracks at most `MAX_TOPICS` paused topics, and `MAX_SUBSCRIBERS` subscribers for each. It ignores pause
 * requests beyond these limits.
 */
const MAX_TOPICS = 1000
const MAX_SUBSCRIBERS = 1000

/**
 * Backpressure for topics. A subscriber that falls behind sends pause requests directly to the publishers. Each pause
 * lasts for a limited time. The requests work like Ethernet pause frames (IEEE 802.3x, annex 31B). A paused node still
 * relays other nodes' messages.
 */
export class TopicFlowControl implements Layer<Pause> {
  readonly eventTypes: readonly string[] = []
  readonly #env: Env<Pause>
  /** The publishers that this node has paused, by topic. */
  readonly #pausedPublishers = new Map<string, Set<PeerId>>()
  /** For each topic, the subscribers that have asked this node to pause, and when each pause expires. */
  readonly #pausedBy = new Map<string, Map<PeerId, number>>()
  readonly #stalls: StallBudget | undefined
  #isTicking = false

  /** @param isStrict - Whether to limit the total time for which other members can pause this node. Default: `false`. */
  constructor(env: Env<Pause>, isStrict = false) {
    this.#stalls = isStrict ? new StallBudget() : undefined
    this.#env = env
  }

  /** Returns whether this node has to pause publishing on a topic. */
  isPaused(topic: string): boolean {
    return this.#pausedBy.has(topic)
  }

  /** Pauses a publisher until {@link release} is called. Idempotent. */
  hold(topic: string, publisher: PeerId): void {
    const paused = this.#pausedPublishers.get(topic) ?? new Set()
    if (paused.has(publisher)) return
    this.#pausedPublishers.set(topic, paused.add(publisher))
    this.#sendPause(publisher, topic, PAUSE_MS)
    this.#scheduleTick()
  }

  /** Resumes all publishers of a topic. */
  release(topic: string): void {
    const paused = this.#pausedPublishers.get(topic) ?? []
    this.#pausedPublishers.delete(topic)
    for (const publisher of paused) this.#sendPause(publisher, topic, 0)
  }

  start(): void {}

  onMessage(from: PeerId, { topic, forMs }: Pause): void {
    if (forMs === 0) this.#resume(topic, from)
    else this.#pause(topic, from, Math.min(forMs, MAX_PAUSE_MS))
    this.#limitPauses()
  }

  onTimer(): void {
    this.#isTicking = false
    for (const [topic, publishers] of this.#pausedPublishers)
      for (const publisher of publishers) this.#sendPause(publisher, topic, PAUSE_MS)
    const now = this.#env.now()
    for (const [topic, subscribers] of this.#pausedBy) {
      for (const [subscriber, until] of subscribers) if (until <= now) this.#resume(topic, subscriber)
    }
    this.#limitPauses()
    if (this.#pausedPublishers.size + this.#pausedBy.size > 0) this.#scheduleTick()
  }

  onEvent(): void {}

  #sendPause(publisher: PeerId, topic: string, forMs: number): void {
    const pause: Pause = { tag: FLOW_TAGS.pause, topic, forMs }
    if (publisher === this.#env.self) this.onMessage(publisher, pause)
    else this.#env.send(publisher, pause, 'connection')
  }

  #pause(topic: string, subscriber: PeerId, forMs: number): void {
    if (topic.length > MAX_TOPIC_BYTES) return
    const subscribers = this.#pausedBy.get(topic) ?? new Map<PeerId, number>()
    const isNew = !subscribers.has(subscriber)
    if (isNew && (subscribers.size >= MAX_SUBSCRIBERS || (subscribers.size === 0 && this.#pausedBy.size >= MAX_TOPICS)))
      return
    this.#pausedBy.set(topic, subscribers.set(subscriber, this.#env.now() + forMs))
    this.#scheduleTick()
  }

  #resume(topic: string, subscriber: PeerId): void {
    const subscribers = this.#pausedBy.get(topic)
    if (subscribers === undefined || !subscribers.delete(subscriber) || subscribers.size > 0) return
    this.#pausedBy.delete(topic)
    const event: ResumedEvent = { type: 'resumed', topic }
    this.#env.emit(event)
  }

  /** If this node has been paused for too long in total, ends all pauses that other members have requested. */
  #limitPauses(): void {
    if (this.#stalls === undefined) return
    const { self } = this.#env
    const isStalled = [...this.#pausedBy.values()].some((peers) => peers.size > Number(peers.has(self)))
    if (this.#stalls.update(this.#env.now(), isStalled)) return
    for (const [topic, peers] of this.#pausedBy)
      for (const peer of peers.keys()) if (peer !== self) this.#resume(topic, peer)
  }

  #scheduleTick(): void {
    if (this.#isTicking) return
    this.#isTicking = true
    this.#env.setTimer(RENEW_MS, 0, 0)
  }
}
