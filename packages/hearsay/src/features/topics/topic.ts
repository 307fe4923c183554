import { checkOptions, integers, WAIT_RULES } from 'hearsay-common'
import {
  bindCallbacks,
  type BoundedStreamOptions,
  READY_RULES,
  type ReadyCheck,
  STREAM_OPTION_RULES,
  withWaitLimits,
} from 'hearsay-common/io'
import { packTraceContext, type TraceContext } from '../../core/trace-context.ts'
import type { Host } from '../../host/host.ts'
import type { BaseNode } from '../../node/base-node.ts'
import { type Lifecycle, lifecycleOf } from '../../node/leave.ts'
import {
  type Codec,
  codecNameOf,
  decodeText,
  type Encodable,
  encodeValue,
  resolveCodec,
} from '../../plugin-api/codec.ts'
import { Handle, subjectOf } from '../../plugin-api/handle.ts'
import type { Context } from '../../plugin-api/context.ts'
import { OperationChannel } from '../../plugin-api/operations.ts'
import type { Backpressure } from './backpressure.ts'
import type { PublishMode } from './protocol/publisher.ts'
import type {
  OrderName,
  PublishOptions,
  PublishResult,
  ReadyOptions,
  TopicEvents,
  TopicGap,
  TopicMessage,
  TopicOptions,
} from './topic-api.ts'
import { copyConfirm } from './topic-options.ts'
import {
  BlockingSubscriber,
  ElasticSubscriber,
  type SharedBuffer,
  type SubscriberHost,
  TopicSubscriber,
} from './topic-subscriber.ts'
import type { QueueOutput, ValidationQueue } from './validation-queue.ts'

/** A message before its payload is decoded. */
export type RawMessage = Omit<TopicMessage, 'text' | 'value'>

/** The interface through which the node delivers messages to a topic handle. */
export interface Subscription {
  readonly name: string
  readonly order: OrderName
  readonly includesOwn: boolean
  readonly codecName: string | undefined
  /** The validation queue. Set only if the handle has `validate` or `confirm`. */
  readonly queue: Pick<ValidationQueue<unknown>, 'after' | 'close'> | undefined
  /** Returns the number of messages buffered in the handle's iterators. */
  waiting(): number
  /** Returns whether this handle should receive a batch. `at` is an upper bound on the batch's publication time. */
  accepts(stream: object, at: number): boolean
  deliver(message: RawMessage): void
  emitGap(gap: TopicGap): void
  close(): void
}

/** The node operations that a topic depends on. */
export interface TopicHost {
  readonly clock: Pick<Host, 'now' | 'elapsed' | 'schedule'>
  readonly backpressure: Pick<Backpressure, 'hold' | 'release' | 'cancel'>
  readonly sharedBuffer: SharedBuffer
  onMissed(topic: string): void
  /** Publishes a message. The payload is copied before the call returns. `trace` is a packed trace context. */
  publish(
    topic: string,
    payload: Uint8Array,
    mode: PublishMode,
    signal?: AbortSignal,
    owner?: object,
    trace?: string,
  ): Promise<PublishResult> | PublishResult
  flush(): void
  readyCheck(isSubscribed: boolean, minPeers: number): ReadyCheck
  /**
   * Creates a validation queue if the options need one.
   * @throws {HearsayError} `ERR_BUSY` if the topic already has one.
   */
  createQueue<T>(topic: string, options: TopicOptions<T>, output: QueueOutput<T>): ValidationQueue<T> | undefined
  subscribe(subscription: Subscription): void
  unsubscribe(subscription: Subscription): void
}

/** The default of `blockTimeoutMs`. */
const BLOCK_TIMEOUT_MS = 30_000
/** The reasons of the gaps that are certain, and that the application has not asked for. */
const LOSSES: readonly TopicGap['reason'][] = ['lost', 'slow', 'undecodable']
const BYTES = resolveCodec('bytes')
const PUBLISHES = new OperationChannel('hearsay:publish')
const MESSAGES = new OperationChannel('hearsay:message')

type Listener = (...args: unknown[]) => unknown

/** A received message. It is a class so that `text` can be a getter that decodes the payload on demand. */
class Message<T> implements TopicMessage<T> {
  readonly id: string
  readonly topic: string
  readonly payload: Uint8Array
  readonly value: T
  readonly from: string
  readonly sequence: number
  readonly hops: number | undefined
  readonly at: number
  readonly traceContext: TraceContext | undefined

  constructor(raw: RawMessage, payload: Uint8Array, value: T) {
    this.id = raw.id
    this.topic = raw.topic
    this.payload = payload
    this.value = value
    this.from = raw.from
    this.sequence = raw.sequence
    this.hops = raw.hops
    this.at = raw.at
    this.traceContext = raw.traceContext
  }

  get text(): string {
    return decodeText(this.payload)
  }
}

/**
 * A handle for publishing and subscribing to a pub/sub topic. Create one with `node.topic()`.
 *
 * The handle subscribes when it gets its first listener or iterator, and stays subscribed until it is closed. While it
 * is subscribed, each new message is delivered once to every listener and iterator. A `gap` event reports any message
 * that was missed.
 *
 * `close()` unsubscribes. Iterators then yield their buffered messages and end. `close()` does not wait for published
 * messages to be delivered. The node keeps retransmitting them after the handle closes.
 *
 * @typeParam T - The type of the values, as determined by the `codec` option.
 * @example
 * const orders = node.topic('orders')
 * orders.on('gap', ({ from }) => console.warn(`missed orders from ${from}`))
 * for await (const { from, text } of orders) console.log(from, text)
 */
export class Topic<T = Uint8Array> extends Handle<TopicEvents<T>> implements AsyncIterable<TopicMessage<T>> {
  readonly #context: Context
  readonly #node: BaseNode
  readonly #lifecycle: Lifecycle
  readonly #host: TopicHost
  readonly #options: TopicOptions<T>
  readonly #codec: Codec<T>
  readonly #mode: PublishMode
  readonly #subscribers = new Set<TopicSubscriber>()
  #subscription: Subscription | undefined
  #queue: ValidationQueue<T> | undefined

  /** @internal Use `node.topic()`. */
  constructor(context: Context, host: TopicHost, name: string, options: TopicOptions<T>) {
    const codec = resolveCodec(options.codec) as Codec<T>
    super(context, 'topic', name, options.signal)
    this.#context = context
    this.#node = context.node
    this.#lifecycle = lifecycleOf(context.node)
    this.#host = host
    this.#options = {
      ...(options.validate === undefined ? options : bindCallbacks(options)),
      ...(options.confirm !== undefined && { confirm: copyConfirm(options.confirm) }),
    }
    this.#codec = codec
    this.#mode = options.delivery === 'best-effort' ? 'best-effort' : options.order === 'causal' ? 'causal' : 'reliable'
  }

  /** The number of messages buffered in this handle's iterators. */
  get waiting(): number {
    let waiting = 0
    for (const { length } of this.#subscribers) waiting += length
    return waiting
  }

  /**
   * Publishes a message to every subscriber of this topic.
   *
   * Resolves once the message is queued for sending, not when it has been delivered. Subscribers that miss it recover
   * it from this node, or receive a `gap` event if it is no longer retained. Before the process exits, call
   * `node.leave()`, which waits for the subscribers.
   *
   * The call waits while a subscriber is about 1 MiB behind on this topic. It also waits while a subscriber with
   * `overflow: 'block'` has a full buffer. It does not wait for a subscriber that has made no progress for about a
   * second. Other topics do not delay the call. Await each call when you publish a burst.
   *
   * @param value - A value for the topic's codec. By default, a string (sent as UTF-8) or bytes. At most 16 MiB when
   *   encoded.
   * @returns The message id and its per-publisher sequence number.
   * @throws {HearsayError} `ERR_TOO_LARGE` if the payload exceeds the limit; `ERR_BAD_OPTION` if the codec rejects the
   *   value (`ERR_NOT_PLAIN` with the `'structured'` codec); `ERR_ABORTED`; `ERR_TIMEOUT`; `ERR_CLOSED` if the topic or
   *   the node is closed. Nothing is sent in these cases.
   * @example
   * await node.topic('orders').publish('order 42')
   */
  async publish(value: Encodable<T>, options?: PublishOptions): Promise<PublishResult> {
    if (options !== undefined) checkOptions(options, WAIT_RULES)
    const payload = encodeValue(this.#codec, value)
    this.assertOpen()
    if (PUBLISHES.hasSubscribers) return this.#publishTraced(payload, options)
    if (options?.timeoutMs !== undefined) return this.#publishWithin(payload, options)
    return this.#host.publish(this.name, payload, this.#mode, options?.signal, this)
  }

  /**
   * Sends this node's queued messages immediately. Normally they are sent when the current callback returns. Call
   * `flush()` before slow synchronous work. Each call costs one write per subscriber, so do not call it for each
   * message of a burst.
   *
   * @example
   * void topic.publish('order 42')
   * topic.flush()
   */
  flush(): void {
    this.#host.flush()
  }

  /**
   * Resolves once the node is ready and has exchanged subscriptions with every live member, including suspected
   * members. If the handle has subscribed, all publishers then know of the subscription. If the handle only publishes,
   * this node then knows the topic's subscribers.
   *
   * You need to await `ready()` only for best-effort messages. All other messages are either delivered or reported as a
   * gap, even if you never call `ready()`.
   *
   * @throws {HearsayError} `ERR_TIMEOUT`, `ERR_BAD_OPTION`, `ERR_ABORTED` or `ERR_CLOSED`.
   * @example
   * await topic.ready({ timeoutMs: 5000 })
   */
  override async ready(options: ReadyOptions = {}): Promise<void> {
    const { minPeers = 0, ...limits } = checkOptions(options, { ...READY_RULES, minPeers: integers(0) })
    await this.awaitReady(this.#host.readyCheck(this.#subscription !== undefined, minPeers), limits)
  }

  /** Returns {@link messages} with its default options. */
  [Symbol.asyncIterator](): AsyncIterableIterator<TopicMessage<T>> {
    return this.messages()[Symbol.asyncIterator]()
  }

  /**
   * Returns an async iterator of future messages, with its own buffer. It ends when the topic closes or the signal is
   * aborted.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid; `ERR_BUSY` if the node already subscribes to
   *   100,000 other topics.
   * @example
   * for await (const message of topic.messages({ limit: 100 })) console.log(message.id)
   */
  messages(options: BoundedStreamOptions = {}): AsyncIterableIterator<TopicMessage<T>> {
    checkOptions(options, STREAM_OPTION_RULES)
    this.#subscribe()
    const subscriber = this.#createIterator({ ...this.#options, ...options })
    if (this.isClosed) subscriber.end()
    else if (!subscriber.isEnded) this.#subscribers.add(subscriber)
    return subscriber as AsyncIterableIterator<TopicMessage<T>>
  }

  protected override release(): [] {
    for (const subscriber of [...this.#subscribers]) subscriber.end()
    this.#queue?.close()
    this.#host.backpressure.cancel(this.name, this, () => this.closedError())
    if (this.#subscription !== undefined) this.#host.unsubscribe(this.#subscription)
    return []
  }

  protected override onListener(event: string | symbol): void {
    if (event === 'message' || event === 'gap') this.#subscribe()
  }

  /**
   * @internal Adds tracing to `message` listeners. The broadcast topic is skipped, because its listener is internal.
   */
  protected override wrapListener(event: unknown, original: Listener): Listener {
    const listener = super.wrapListener(event, original)
    if (event !== 'message' || this.name === '') return listener
    return (message) =>
      MESSAGES.hasSubscribers ? this.#callTraced(listener, message as TopicMessage<unknown>) : listener(message)
  }

  // The next three are separate methods, because their closures would cost every message an allocation.

  #callTraced(listener: Listener, message: TopicMessage<unknown>): unknown {
    const { topic, id, from, payload, traceContext } = message
    const operation = { node: this.#node, topic, id, from, bytes: payload.length, traceContext }
    return MESSAGES.trace(operation, () => listener.call(this, message))
  }

  #publishTraced(payload: Uint8Array, options: PublishOptions = {}): Promise<PublishResult> {
    return PUBLISHES.trace({ node: this.#node, topic: this.name, bytes: payload.length }, ({ traceContext }) =>
      this.#publishWithin(payload, options, packTraceContext(traceContext)),
    )
  }

  #publishWithin(payload: Uint8Array, options: PublishOptions, trace?: string): Promise<PublishResult> {
    return withWaitLimits(this.#host.clock, 'publish()', options, async (signal) =>
      this.#host.publish(this.name, payload, this.#mode, signal, this, trace),
    )
  }

  #subscribe(): void {
    if (this.#subscription !== undefined || this.isClosed) return
    const since = this.#host.clock.elapsed()
    const started = new WeakSet<object>()
    const queue = this.#host.createQueue(this.name, this.#options, {
      deliver: (message) => this.#emitMessage(message),
      skip: (gap) => this.#emitGap(gap),
    })
    const subscription: Subscription = {
      name: this.name,
      order: this.#options.order ?? 'sender',
      includesOwn: this.#options.includeOwn !== false,
      codecName: codecNameOf(this.#options.codec),
      queue,
      waiting: () => this.waiting,
      // the node may be recovering older messages for another handle; once a stream has started, it has no holes
      accepts: (stream, at) => started.has(stream) || (at >= since && Boolean(started.add(stream))),
      deliver: (message) => this.#deliver(message),
      emitGap: (gap) => this.#emitGapInOrder(gap),
      close: () => void this.close(),
    }
    this.#queue = queue
    this.#host.subscribe(subscription)
    this.#subscription = subscription
  }

  #createIterator({ limit, signal, overflow, blockTimeoutMs = BLOCK_TIMEOUT_MS }: TopicOptions<T>): TopicSubscriber {
    const host = this.#host
    const { name } = this
    const subscriberHost: SubscriberHost = {
      now: () => host.clock.now(),
      onLoop: (isIdle) => this.#lifecycle.work.begin({ description: `a loop over topic "${name}"`, isIdle }),
      schedule: (delayMs, action) => host.clock.schedule(delayMs, action),
      onMissed: ({ from, sequence }) => {
        host.onMissed(name)
        this.#emitGap({ topic: name, reason: 'slow', from, sequence, missed: 1 })
      },
      hold: (subscriber, publisher) => host.backpressure.hold(name, subscriber, publisher),
      release: (subscriber) => host.backpressure.release(name, subscriber),
    }
    const options = { ...(limit === undefined ? {} : { limit }), ...(signal === undefined ? {} : { signal }) }
    const onEnd = (ended: TopicSubscriber): void => void this.#subscribers.delete(ended)
    if (overflow === 'block') return new BlockingSubscriber(options, blockTimeoutMs, subscriberHost, onEnd)
    if (overflow === undefined && limit === undefined && this.#mode !== 'best-effort')
      return new ElasticSubscriber(options, host.sharedBuffer, subscriberHost, onEnd)
    return new TopicSubscriber(options, subscriberHost, onEnd)
  }

  #deliver(raw: RawMessage): void {
    if (!this.#lifecycle.acceptsMessages) return
    if (this.isClosed || (raw.hops === 0 && this.#options.includeOwn === false)) return
    let message: Message<T>
    try {
      const payload = new Uint8Array(raw.payload) // the application may keep, change or transfer it
      message = new Message(raw, payload, this.#codec === BYTES ? (payload as T) : this.#codec.decode(payload))
    } catch (error) {
      const { topic, from, sequence } = raw
      return this.#emitGapInOrder({ topic, reason: 'undecodable', from, sequence, missed: 1, error })
    }
    if (this.#queue === undefined || (raw.hops === 0 && this.#options.validate === undefined))
      this.#emitMessage(message)
    else this.#queue.add(message)
  }

  #emitMessage(message: TopicMessage<T>): void {
    if (this.isClosed) return
    for (const subscriber of this.#subscribers) subscriber.push(message)
    if (this.listenerCount('message') > 0) this.dispatch('message', message)
  }

  #emitGapInOrder(gap: TopicGap): void {
    if (this.#queue === undefined) this.#emitGap(gap)
    else this.#queue.after(gap.from, () => this.#emitGap(gap))
  }

  #emitGap(gap: TopicGap): void {
    if (this.isClosed) return
    if (this.listenerCount('gap') > 0) return this.dispatch('gap', gap)
    const { overflow, limit, delivery } = this.#options
    const isChosen =
      gap.reason === 'slow' &&
      (overflow === 'drop' || (overflow === undefined && limit !== undefined) || delivery === 'best-effort')
    if (isChosen || !LOSSES.includes(gap.reason)) return
    const subject = subjectOf('topic', this.name)
    const message = `${subject} has missed messages from ${gap.from} (reason: ${gap.reason}): listen for its "gap" event, and reload what depends on them`
    this.#context.warn({ code: 'ERR_MISSED_MESSAGES', message, subject })
  }
}
