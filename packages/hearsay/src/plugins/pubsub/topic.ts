import { EventEmitter } from 'events'
import { Fifo } from '../../base/fifo.ts'
import { payloadBytes } from '../shared/payload.ts'
import type {
  DeliveryOrder,
  PublicationEvent,
  PublicationGapEvent,
  PublicationRef,
} from '../../protocols/dissemination/index.ts'
import { hashTopic } from '../../protocols/dissemination/repair/publication.ts'
import type { Host } from '../../host/host.ts'
import type { Backpressure } from './backpressure.ts'
import type { BoundedStreamOptions } from '../../node/bounded-stream.ts'
import { formatMessageId } from './message-id.ts'
import { safely } from '../../node/safely.ts'
import type {
  PublishResult,
  PublishOptions,
  ReadyOptions,
  TopicEvents,
  TopicGap,
  TopicMessage,
  TopicOptions,
} from './topic-api.ts'
import { BlockingSubscriber, type SubscriberHost, TopicSubscriber } from './topic-subscriber.ts'

/** The node operations that a topic depends on. */
export interface TopicHost extends Pick<SubscriberHost, 'onMissed'> {
  readonly clock: Pick<Host, 'now' | 'elapsed' | 'defer' | 'schedule' | 'wallClock'>
  readonly backpressure: Pick<Backpressure, 'hold' | 'release'>
  /**
   * @param dependencies - Returns the message's causal dependencies at the time of sending. Undefined for best-effort
   *   delivery.
   */
  publish(
    topic: Topic,
    payload: Uint8Array,
    dependencies: (() => readonly PublicationRef[]) | undefined,
    options: PublishOptions,
  ): Promise<PublishResult>
  ready(options: ReadyOptions): Promise<void>
  closeTopic(topic: Topic): void
  /** The topic's `hasBacklog` has changed. */
  onBacklog(topic: Topic): void
}

/** The default of `blockTimeoutMs`. */
const BLOCK_TIMEOUT_MS = 30_000
/** How long a backlog is delivered before the event loop gets a turn. */
const BACKLOG_TURN_MS = 4

/**
 * A handle for publishing and subscribing to a pub/sub topic. Create one with `node.topic()`.
 *
 * Every async iterator and every `message` listener receives each message once. The `gap` event reports messages that
 * will not be delivered.
 *
 * @example
 * const orders = node.topic('orders')
 * orders.on('gap', ({ missed }) => console.warn(`missed ${missed} orders`))
 * for await (const { from, payload } of orders) console.log(from, Buffer.from(payload).toString())
 */
export class Topic extends EventEmitter<TopicEvents> implements AsyncIterable<TopicMessage>, Disposable {
  readonly name: string
  /** @internal Selects this topic's send queues. */
  readonly queueKey: number
  readonly #host: TopicHost
  readonly #options: TopicOptions
  readonly #order: DeliveryOrder | undefined
  readonly #subscribers = new Set<TopicSubscriber>()
  /** For causal order: the last sequence number delivered from each publisher since this handle last published. */
  readonly #dependencies = new Map<number, number>()
  readonly #close = (): void => this.close()
  /** Messages that became deliverable all at once. Slow listeners would block the event loop for all of them. */
  #backlog: Fifo<PublicationEvent | PublicationGapEvent> | undefined
  #isClosed = false

  /** @internal Use `node.topic()`. */
  constructor(host: TopicHost, name: string, options: TopicOptions, order: DeliveryOrder | undefined) {
    super()
    this.#host = host
    this.name = name
    this.queueKey = hashTopic(name)
    this.#options = options
    this.#order = order
    options.signal?.addEventListener('abort', this.#close, { once: true })
  }

  /** Whether the subscription has been closed. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** The number of messages buffered in this topic's iterators. */
  get waiting(): number {
    return [...this.#subscribers].reduce((sum, { length }) => sum + length, 0)
  }

  /**
   * Publishes a message to every subscriber of this topic.
   *
   * Resolves once the message has been handed to the network, not when it has been delivered. It waits while this
   * topic's send queue to a neighbor is congested, or a subscriber with `overflow: 'block'` is full. Other topics do
   * not delay it. Await each call when you publish a burst, because a send queue that overflows drops messages.
   *
   * A neighbor that has read nothing for about a second (three with the `wan` profile) is not waited for until it handles
   * messages again. It then recovers what it missed by repair, or reports a `gap`.
   *
   * @param payload - A string (sent as UTF-8) or bytes, at most 60 KiB.
   * @returns The message id and its per-publisher sequence number.
   * @throws {HearsayError} `ERR_TOO_LARGE` if the payload exceeds the limit; `ERR_ABORTED`; `ERR_CLOSED` if the topic
   *   or the node is closed.
   * @example
   * await node.topic('orders').publish('order 42')
   */
  async publish(payload: string | Uint8Array, options: PublishOptions = {}): Promise<PublishResult> {
    const bytes = payloadBytes(payload)
    const dependencies = this.#options.delivery === 'best-effort' ? undefined : () => this.#takeDependencies()
    return this.#host.publish(this, bytes, dependencies, options)
  }

  /**
   * Resolves once this node has at least `minPeers` overlay neighbors and has started tracking missed messages.
   *
   * @throws {HearsayError} `ERR_ABORTED` or `ERR_CLOSED`.
   * @example
   * await topic.ready({ signal: AbortSignal.timeout(5000) })
   */
  ready(options: ReadyOptions = {}): Promise<void> {
    return this.#host.ready(options)
  }

  /** Returns {@link messages} with its default options. */
  [Symbol.asyncIterator](): AsyncIterableIterator<TopicMessage> {
    return this.messages()
  }

  /**
   * Returns an async iterator of future messages, with its own buffer. It ends when the topic closes or the signal is
   * aborted.
   *
   * @example
   * for await (const message of topic.messages({ limit: 100 })) console.log(message.id)
   */
  messages(options: BoundedStreamOptions = {}): AsyncIterableIterator<TopicMessage> {
    const subscriber = this.#subscribe({ ...this.#options, ...options })
    if (this.#isClosed) subscriber.end()
    else if (!subscriber.isEnded) this.#subscribers.add(subscriber)
    return subscriber
  }

  /**
   * Unsubscribes. Iterators end after yielding their buffered messages, and `publish()` rejects from now on.
   *
   * @example
   * topic.close()
   */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#options.signal?.removeEventListener('abort', this.#close)
    for (const subscriber of [...this.#subscribers]) subscriber.end()
    this.#host.closeTopic(this)
  }

  /** Calls {@link close} at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close()
  }

  /** @internal Handles a publication on this topic, or a report that some were lost. */
  receive(arrival: PublicationEvent | PublicationGapEvent): void {
    const released = this.#order === undefined ? [arrival] : this.#order.take(arrival)
    // a broadcast is one message to the transport, which has its own time budget; a repair carries many publications
    const isBroadcast = arrival.type === 'publication' && arrival.hops !== undefined
    if (this.#backlog === undefined) {
      if (released.length === 0) return
      if (isBroadcast && released.length === 1) return this.#dispatch(released[0])
      this.#backlog = new Fifo()
      this.#host.onBacklog(this)
      this.#host.clock.defer(() => this.#drain())
    }
    for (const next of released) this.#backlog.push(next)
    if (isBroadcast) this.#dispatch(this.#backlog.shift()) // so the publisher is still slowed down
  }

  /** @internal Whether messages are waiting for the listeners. */
  get hasBacklog(): boolean {
    return this.#backlog !== undefined
  }

  /** @internal Emits `gap`. */
  emitGap(gap: TopicGap): void {
    safely(() => this.emit('gap', gap))
  }

  #subscribe({ limit, signal, overflow, blockTimeoutMs = BLOCK_TIMEOUT_MS }: TopicOptions): TopicSubscriber {
    const [host, { name }] = [this.#host, this]
    const subscriberHost: SubscriberHost = {
      now: () => host.clock.now(),
      schedule: (delayMs, action) => host.clock.schedule(delayMs, action),
      onMissed: () => {
        host.onMissed()
        this.emitGap({ topic: name, from: undefined, missed: 1, reason: 'slow' })
      },
      hold: (subscriber, publisher) => host.backpressure.hold(name, subscriber, publisher),
      release: (subscriber) => host.backpressure.release(name, subscriber),
    }
    const options = { ...(limit === undefined ? {} : { limit }), ...(signal === undefined ? {} : { signal }) }
    const onEnd = (ended: TopicSubscriber): void => void this.#subscribers.delete(ended)
    if (overflow === 'block') return new BlockingSubscriber(options, blockTimeoutMs, subscriberHost, onEnd)
    return new TopicSubscriber(options, subscriberHost, onEnd)
  }

  #drain(): void {
    const { clock } = this.#host
    const endsAt = clock.elapsed() + BACKLOG_TURN_MS
    while (this.#backlog?.first !== undefined && !this.#isClosed) {
      if (clock.elapsed() >= endsAt) return clock.defer(() => this.#drain())
      this.#dispatch(this.#backlog.shift())
    }
    this.#backlog = undefined
    this.#host.onBacklog(this)
  }

  #dispatch(next: PublicationEvent | PublicationGapEvent | undefined): void {
    if (next?.type === 'publication') this.#deliver(next)
    else if (next !== undefined)
      this.emitGap({ topic: this.name, from: next.publisher, missed: next.last - next.first + 1, reason: 'lost' })
  }

  #deliver({ publication, hops }: PublicationEvent): void {
    const { sequence, publisher, body, floor } = publication
    const isOwn = hops === 0
    if (!isOwn && floor > 0 && this.#options.order === 'causal') this.#recordDependency(publication)
    if (isOwn && this.#options.includeOwn === false) return
    const message: TopicMessage = {
      id: formatMessageId(publication),
      topic: this.name,
      payload: body,
      from: publisher,
      sequence,
      hops,
      at: this.#host.clock.wallClock(),
    }
    for (const subscriber of this.#subscribers) subscriber.push(message)
    if (this.listenerCount('message') > 0) safely(() => this.emit('message', message))
  }

  /** Keeps the map in order of recency, because the oldest dependencies are omitted if there are too many. */
  #recordDependency({ origin, sequence }: PublicationRef): void {
    this.#dependencies.delete(origin)
    this.#dependencies.set(origin, sequence)
  }

  #takeDependencies(): PublicationRef[] {
    if (this.#dependencies.size === 0) return []
    const dependencies = [...this.#dependencies].map(([origin, sequence]) => ({ origin, sequence }))
    this.#dependencies.clear()
    return dependencies
  }
}
