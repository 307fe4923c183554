import { EventEmitter } from 'node:events'
import { payloadBytes } from './copy-payload.ts'
import type {
  DeliveryOrder,
  PublicationEvent,
  PublicationGapEvent,
  PublicationRef,
} from '../protocols/dissemination/index.ts'
import type { BoundedStreamOptions } from './bounded-stream.ts'
import { formatMessageId } from './message-id.ts'
import { safely } from './safely.ts'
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
export interface TopicHost extends Pick<SubscriberHost, 'now' | 'schedule' | 'onMissed'> {
  wallClock(): number
  /**
   * @param after - Returns the message's causal dependencies at the time of sending. Undefined for best-effort
   *   delivery.
   */
  publish(
    topic: string,
    payload: Uint8Array,
    dependencies: (() => readonly PublicationRef[]) | undefined,
    options: PublishOptions,
  ): Promise<PublishResult>
  ready(options: ReadyOptions): Promise<void>
  closeTopic(topic: Topic): void
  /** Pauses a publisher on a topic until the subscriber is released. */
  hold(topic: string, subscriber: TopicSubscriber, publisher: string): void
  release(topic: string, subscriber: TopicSubscriber): void
}

/** The default of `blockTimeoutMs`. */
const BLOCK_TIMEOUT_MS = 30_000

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
  readonly #host: TopicHost
  readonly #options: TopicOptions
  readonly #order: DeliveryOrder | undefined
  readonly #subscribers = new Set<TopicSubscriber>()
  /** For causal order: the last sequence number delivered from each publisher since this handle last published. */
  readonly #dependencies = new Map<number, number>()
  readonly #close = (): void => this.close()
  #isClosed = false

  /** @internal Use `node.topic()`. */
  constructor(host: TopicHost, name: string, options: TopicOptions, order: DeliveryOrder | undefined) {
    super()
    this.#host = host
    this.name = name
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
   * node's connections are congested or a subscriber with `overflow: 'block'` is full.
   *
   * @param payload - A string (sent as UTF-8) or bytes, at most 60 KiB.
   * @returns The message id and its per-publisher sequence number.
   * @throws {HearsayError} `ERR_TOO_LARGE` if the payload exceeds the limit; `ERR_ABORTED`; `ERR_CLOSED` if the node is
   *   closed.
   * @example
   * await node.topic('orders').publish('order 42')
   */
  async publish(payload: string | Uint8Array, options: PublishOptions = {}): Promise<PublishResult> {
    const bytes = payloadBytes(payload)
    const dependencies = this.#options.delivery === 'best-effort' ? undefined : () => this.#takeDependencies()
    return this.#host.publish(this.name, bytes, dependencies, options)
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
   * Unsubscribes. Iterators end after yielding their buffered messages.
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
    for (const next of released) {
      if (next.type === 'publication') this.#deliver(next)
      else this.emitGap({ topic: this.name, from: next.publisher, missed: next.last - next.first + 1, reason: 'lost' })
    }
  }

  /** @internal Emits `gap`. */
  emitGap(gap: TopicGap): void {
    safely(() => this.emit('gap', gap))
  }

  #subscribe({ limit, signal, overflow, blockTimeoutMs = BLOCK_TIMEOUT_MS }: TopicOptions): TopicSubscriber {
    const [host, { name }] = [this.#host, this]
    const subscriberHost: SubscriberHost = {
      now: () => host.now(),
      schedule: (delayMs, action) => host.schedule(delayMs, action),
      onMissed: () => {
        host.onMissed()
        this.emitGap({ topic: name, from: undefined, missed: 1, reason: 'slow' })
      },
      hold: (subscriber, publisher) => host.hold(name, subscriber, publisher),
      release: (subscriber) => host.release(name, subscriber),
    }
    const options = { ...(limit === undefined ? {} : { limit }), ...(signal === undefined ? {} : { signal }) }
    const onEnd = (ended: TopicSubscriber): void => void this.#subscribers.delete(ended)
    if (overflow === 'block') return new BlockingSubscriber(options, blockTimeoutMs, subscriberHost, onEnd)
    return new TopicSubscriber(options, subscriberHost, onEnd)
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
      at: this.#host.wallClock(),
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
