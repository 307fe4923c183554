import { isVisitor } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import { isRetryDue, retryChannel, type TopicContext } from './context.ts'
import { type Hello, type Subscriptions, TOPIC_TAGS } from './messages.ts'

/** If a publisher misses more than this many subscription changes, it gets the full list of subscriptions again. */
const MAX_CHANGES = 4096

/** Tracks what one live publisher knows about this node's subscriptions. */
interface Recipient {
  readonly publisher: number
  /** The version of the publisher's last hello. */
  hello: number
  known: number
  /** The ticks since the publisher last confirmed a change. */
  ticks: number
}

/** Sends this node's subscriptions to every live publisher, as versioned deltas. */
export class SubscriptionAnnouncer {
  readonly #context: TopicContext
  readonly #topics: ReadonlyMap<string, unknown>
  readonly #recipients = new Map<PeerId, Recipient>()
  /**
   * The members that have not yet reported whether they are publishers. The value is the number of ticks since
   * this node asked.
   */
  readonly #asked = new Map<PeerId, number>()
  readonly #answered = new Set<PeerId>()
  /** The topic of each recent subscription change, oldest first. The last change produced the current version. */
  #changes: string[] = []
  #version = 1
  #sentVersion = 1

  /** @param topics - The current subscriptions. */
  constructor(context: TopicContext, topics: ReadonlyMap<string, unknown>) {
    this.#context = context
    this.#topics = topics
  }

  /**
   * Asks each member whether it is a publisher, unless the member has already answered. Returns a function that lists
   * the pending members. A member is pending if it has not answered, or if it is a publisher that lacks this node's
   * current subscriptions.
   */
  survey(): () => PeerId[] {
    const version = this.#version
    for (const peer of this.#context.peers.neighbors)
      if (!this.#answered.has(peer) && !this.#asked.has(peer)) this.#ask(peer, 0)
    return () =>
      [
        ...this.#asked.keys(),
        ...[...this.#recipients].flatMap(([peer, { known }]) => (known < version ? peer : [])),
      ].filter((peer) => !isVisitor(this.#context.peers.nameOf(peer)))
  }

  /**
   * Records that a member has said whether it is a publisher. Call this method for every hello, even if the member is
   * not a publisher.
   */
  onAnswer(from: PeerId): void {
    this.#answered.add(from)
    if (this.#asked.delete(from)) this.#context.env.emit({ type: 'progress' })
  }

  /** Records that a topic was added or removed, and returns the new version. */
  onChange(topic: string): number {
    if (this.#changes.push(topic) > MAX_CHANGES) this.#changes = this.#changes.slice(MAX_CHANGES / 2)
    if (this.#recipients.size > 0) this.#context.wake(0)
    return ++this.#version
  }

  onHello(from: PeerId, { publisher, version, known, isResponse }: Hello): void {
    const previous = this.#recipients.get(from)
    const recipient = { publisher, hello: version, known, ticks: 0 }
    this.#recipients.set(from, recipient)
    // newer changes are already on their way to a publisher that has just confirmed older ones
    const isCatchingUp = previous !== undefined && known > previous.known && known < this.#version
    if (!isResponse || (known !== this.#version && !isCatchingUp))
      this.#context.router.send(from, this.#changesFor(recipient), 'datagram')
    this.#context.env.emit({ type: 'progress' })
    if (known !== this.#version) this.#context.wake()
  }

  /** Resumes sending subscription updates once a suspected publisher is reachable again. */
  onReturned(peer: PeerId, publisher: number): void {
    if (this.#recipients.has(peer)) return
    this.#recipients.set(peer, { publisher, hello: 0, known: 0, ticks: 0 })
    this.#context.wake()
  }

  onMemberGone(peer: PeerId): void {
    this.#answered.delete(peer)
    if ([this.#asked.delete(peer), this.#recipients.delete(peer)].includes(true))
      this.#context.env.emit({ type: 'progress' })
  }

  /** Sends the changes that have not been sent yet. */
  flush(): void {
    if (this.#sentVersion === this.#version) return
    this.#sentVersion = this.#version
    for (const [peer, recipient] of this.#recipients) {
      if (retryChannel(recipient.ticks) === 'datagram')
        this.#context.router.send(peer, this.#changesFor(recipient), 'datagram')
      this.#context.wake()
    }
  }

  /** Resends unconfirmed changes. Returns whether any changes are unconfirmed. */
  tick(): boolean {
    const { router } = this.#context
    for (const [peer, ticks] of this.#asked) this.#ask(peer, ticks + 1)
    let isBusy = this.#asked.size > 0
    for (const [peer, recipient] of this.#recipients) {
      if (recipient.known === this.#version) continue
      isBusy = true
      if (isRetryDue(++recipient.ticks)) router.send(peer, this.#changesFor(recipient), retryChannel(recipient.ticks))
    }
    return isBusy
  }

  #ask(peer: PeerId, ticks: number): void {
    const { router, peers } = this.#context
    const request = { tag: TOPIC_TAGS.request, publisher: peers.instanceOf(peer) ?? 0 }
    this.#asked.set(peer, ticks)
    if (ticks === 0 || isRetryDue(ticks)) router.send(peer, request, retryChannel(ticks))
    this.#context.wake()
  }

  #changesFor({ publisher, hello, known }: Recipient): Subscriptions {
    const behind = this.#version - known
    const isSnapshot = known === 0 || behind < 0 || behind > this.#changes.length
    const topics = [...(isSnapshot ? this.#topics.keys() : new Set(this.#changes.slice(this.#changes.length - behind)))]
    const added = topics.filter((topic) => this.#topics.has(topic))
    const removed = topics.filter((topic) => !this.#topics.has(topic))
    const versions = { hello, base: known, version: this.#version }
    return { tag: TOPIC_TAGS.subscriptions, publisher, ...versions, isSnapshot, added, removed }
  }
}
