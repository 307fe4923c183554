import type { Env, PeerId } from '../../../core/env.ts'
import type { Layer } from '../../../core/layer.ts'
import { FLOW_TAGS } from '../../../core/tags.ts'
import { MAX_TOPIC_BYTES } from '../repair/post.ts'
import type { ResumedEvent } from './events.ts'
import type { Pause } from './messages.ts'

/** A pause ends by itself unless it is asked for again, so that one who dies holds nobody. Our choice. */
const PAUSE_MS = 3000
const RENEW_MS = 1000
/** Whoever says more is believed so much. */
const LONGEST_PAUSE_MS = 10_000
/** Topics on which this node may be held back, and by how many; more are not listened to. */
const MAX_TOPICS = 1000
const MAX_HOLDERS = 1000

/**
 * Holds back who publishes on a topic whose readers do not keep up. Authors are asked straight, each for a pause with an
 * end, as Ethernet's flow control does it (IEEE 802.3x, annex 31B); what others publish, and what is relayed, goes on.
 */
export class FlowControl implements Layer<Pause> {
  readonly hears: readonly string[] = []
  readonly #env: Env<Pause>
  /** By topic: authors whom this node asks to wait. */
  readonly #held = new Map<string, Set<PeerId>>()
  /** By topic: who asks this node to wait, and until when. */
  readonly #holders = new Map<string, Map<PeerId, number>>()
  #isTicking = false

  constructor(env: Env<Pause>) {
    this.#env = env
  }

  /** Whether this node is to publish nothing on a topic. */
  isPaused(topic: string): boolean {
    return this.#holders.has(topic)
  }

  /** Asks an author to wait, until {@link release}. Again is once. */
  hold(topic: string, author: PeerId): void {
    const held = this.#held.get(topic) ?? new Set()
    if (held.has(author)) return
    this.#held.set(topic, held.add(author))
    this.#ask(author, topic, PAUSE_MS)
    this.#tickLater()
  }

  /** Lets all authors of a topic go on. */
  release(topic: string): void {
    const held = this.#held.get(topic) ?? []
    this.#held.delete(topic)
    for (const author of held) this.#ask(author, topic, 0)
  }

  start(): void {}

  onMessage(from: PeerId, { topic, forMs }: Pause): void {
    if (forMs === 0) this.#resume(topic, from)
    else this.#pause(topic, from, Math.min(forMs, LONGEST_PAUSE_MS))
  }

  onTimer(): void {
    this.#isTicking = false
    for (const [topic, authors] of this.#held) for (const author of authors) this.#ask(author, topic, PAUSE_MS)
    const now = this.#env.now()
    for (const [topic, holders] of this.#holders) {
      for (const [holder, until] of holders) if (until <= now) this.#resume(topic, holder)
    }
    if (this.#held.size + this.#holders.size > 0) this.#tickLater()
  }

  onEvent(): void {}

  #ask(author: PeerId, topic: string, forMs: number): void {
    const pause: Pause = { tag: FLOW_TAGS.pause, topic, forMs }
    if (author === this.#env.self) this.onMessage(author, pause)
    else this.#env.send(author, pause, 'link')
  }

  #pause(topic: string, holder: PeerId, forMs: number): void {
    if (topic.length > MAX_TOPIC_BYTES) return
    const holders = this.#holders.get(topic) ?? new Map<PeerId, number>()
    const isNew = !holders.has(holder)
    if (isNew && (holders.size >= MAX_HOLDERS || (holders.size === 0 && this.#holders.size >= MAX_TOPICS))) return
    this.#holders.set(topic, holders.set(holder, this.#env.now() + forMs))
    this.#tickLater()
  }

  #resume(topic: string, holder: PeerId): void {
    const holders = this.#holders.get(topic)
    if (holders === undefined || !holders.delete(holder) || holders.size > 0) return
    this.#holders.delete(topic)
    const event: ResumedEvent = { type: 'resumed', topic }
    this.#env.emit(event)
  }

  #tickLater(): void {
    if (this.#isTicking) return
    this.#isTicking = true
    this.#env.setTimer(RENEW_MS, 0, 0)
  }
}
