import type { PubSubEngine } from 'graphql-subscriptions'
import {
  badOption,
  checkOptions,
  checkString,
  choices,
  HearsayError,
  isUint8Array,
  numbers,
  type WarningCode,
  WarningRateLimiter,
} from 'hearsay-common'
import { bindContext, ContextEmitter, detached, safely } from 'hearsay-common/io'
import type { TopicsApi, Topic, TopicGap, TopicMessage } from '../../features/topics/index.ts'
import { checkNode } from '../../plugin-api/check-node.ts'
import { type Codec, CODEC, type CodecOption, encodeValue, resolveCodec } from '../../plugin-api/codec.ts'
import { decodeStructured, encodeStructured } from '../../plugin-api/structured-codec.ts'
import { PAYLOAD_CODEC } from './payload-codec.ts'
import { type Delivery, TriggerIterator } from './trigger-iterator.ts'

/** Options for {@link HearsayPubSub}. */
export interface HearsayPubSubOptions {
  /** The topic that carries all triggers of this engine. Default: `'graphql-subscriptions'`. */
  readonly topic?: string | undefined
  /**
   * Encodes payloads. The default keeps what `'structured'` keeps, and also circular references. A class instance
   * arrives as the result of its `toJSON()`, or else as a plain object with its fields and getters.
   */
  readonly codec?: CodecOption | undefined
  /**
   * The maximum number of unread payloads per iterator. By default, an iterator can fall 64 MiB behind, but only 1,024
   * payloads if it has not been read for 10 seconds.
   */
  readonly limit?: number | undefined
  /**
   * What an iterator does when it may have missed payloads. With `'throw'`, it unsubscribes and throws
   * `ERR_MISSED_MESSAGES`, so that the client can subscribe again. With `'continue'`, it skips the missed payloads. By
   * default, it throws only if its own buffer overflows.
   */
  readonly onGap?: 'throw' | 'continue' | undefined
}

/** The events of {@link HearsayPubSub}. */
export interface HearsayPubSubEvents {
  /**
   * Emitted when subscribers of `trigger` may have missed payloads. If `trigger` is undefined, all triggers are
   * affected. Without a listener and without the option `onGap`, a process warning is emitted instead.
   */
  gap: [gap: TopicGap, trigger: string | undefined]
}

interface Subscriber {
  readonly triggers: readonly string[]
  readonly iterator?: TriggerIterator
  deliver(delivery: Delivery, trigger: string): void
}

/** The type of `asyncIterableIterator`, which `PubSubEngine` lacks before graphql-subscriptions 3. */
type IteratorFactory = PubSubEngine extends { asyncIterableIterator: infer Method }
  ? Method
  : <T>(triggers: string | readonly string[]) => AsyncIterableIterator<T>

/**
 * How many microtasks a delivery waits if the iterator's buffer is full. The wait lets graphql-js catch up: it needs
 * several microtasks to read each payload. Otherwise a burst would overflow the buffer, even with a fast subscriber.
 */
const GRACE_MICROTASKS = 100

/**
 * A message on the topic. The payload stays encoded until a subscriber needs it. A message with a `null` trigger
 * announces a new publisher.
 */
type Envelope = readonly [trigger: string | null, payload: Uint8Array]

const ENVELOPE: Codec<Envelope> = {
  encode: encodeStructured,
  decode(bytes) {
    const value = decodeStructured(bytes)
    if (Array.isArray(value) && (typeof value[0] === 'string' || value[0] === null) && isUint8Array(value[1]))
      return [value[0], value[1]]
    throw new TypeError('not a message of HearsayPubSub')
  },
}

/**
 * A `PubSubEngine` for graphql-subscriptions that delivers each payload to the subscribers on all members.
 *
 * All triggers share one topic. There is therefore no limit on the number of triggers or the length of their names.
 * Each member's payloads arrive in the order of publication, even across triggers.
 *
 * @typeParam Events - The type of the payload, by trigger.
 * @example
 * const engine = new HearsayPubSub(node)
 * const resolvers = { Subscription: { postAdded: { subscribe: () => engine.asyncIterableIterator('POST_ADDED') } } }
 * await engine.publish('POST_ADDED', { postAdded: { title: 'Hello', at: new Date() } })
 */
export class HearsayPubSub<Events extends object = Record<string, unknown>>
  extends ContextEmitter<HearsayPubSubEvents>
  implements PubSubEngine
{
  readonly #openTopic: () => Topic<Envelope>
  readonly #publisher: Topic<Envelope>
  readonly #codec: Codec<unknown>
  readonly #limit: number | undefined
  readonly #onGap: HearsayPubSubOptions['onGap']
  readonly #warnings = new WarningRateLimiter(Date.now)
  readonly #byId = new Map<number, Subscriber>()
  readonly #byTrigger = new Map<string | null, Set<Subscriber>>()
  /**
   * The topic handle for receiving. It is open only while this engine has subscribers, so that publish-only nodes
   * receive no traffic.
   */
  #receiver: Topic<Envelope> | undefined
  #lastId = 0

  /** @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_UNSUPPORTED` if broadcasts are disabled; `ERR_CLOSED`. */
  constructor(node: Pick<TopicsApi, 'topic'>, options: HearsayPubSubOptions = {}) {
    super()
    checkNode(node)
    checkOptions(options, { topic: 'string', codec: CODEC, limit: numbers(1), onGap: choices('throw', 'continue') })
    const { topic = 'graphql-subscriptions', codec, limit, onGap } = options
    this.#codec = codec === undefined ? PAYLOAD_CODEC : resolveCodec(codec)
    this.#limit = limit
    this.#onGap = onGap
    this.#openTopic = () => node.topic(topic, { codec: ENVELOPE })
    this.#publisher = this.#openTopic()
    // Members report a gap only for a publisher that they have heard of. This fails only if the node is leaving.
    this.#publisher.publish([null, new Uint8Array(0)]).catch(() => {})
  }

  /** The number of triggers that have subscribers on this engine. */
  get triggerCount(): number {
    return this.#byTrigger.size
  }

  /**
   * Publishes a payload, and resolves once it is queued for sending. Both local and remote subscribers get a decoded
   * copy. A failure is also emitted as a process warning, and is never an unhandled rejection, because applications
   * often do not await `PubSub.publish()`.
   *
   * @throws {HearsayError} `ERR_NOT_PLAIN` or `ERR_BAD_OPTION` if the codec rejects the payload; `ERR_TOO_LARGE` if the
   *   payload exceeds 16 MiB; `ERR_CLOSED`. Nothing is delivered in these cases.
   */
  publish<K extends keyof Events & string>(trigger: K, payload: Events[K]): Promise<void> {
    const publishing = (async (): Promise<void> => {
      await this.#publisher.publish([triggerName(trigger), encodeValue(this.#codec, payload)])
    })()
    publishing.catch(({ code, message }: HearsayError) => this.#warn(code, `an event was not published: ${message}`))
    return publishing
  }

  /**
   * Subscribes to a trigger, and calls a function with each payload. The function is not notified of missed payloads;
   * listen for the `gap` event to detect them.
   *
   * @returns The id to pass to {@link unsubscribe}.
   * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_CLOSED`.
   */
  async subscribe<K extends keyof Events & string>(
    trigger: K,
    onMessage: (payload: Events[K]) => void,
  ): Promise<number> {
    if (typeof onMessage !== 'function') throw badOption('onMessage must be a function')
    const deliver = bindContext(({ payload }: Delivery): void => safely(() => onMessage(payload as Events[K])))
    return this.#add({ triggers: [triggerName(trigger)], deliver })
  }

  /** Ends a subscription. An unknown id is ignored. */
  unsubscribe(id: number): void {
    const subscriber = this.#byId.get(id)
    if (subscriber === undefined) return
    this.#byId.delete(id)
    for (const trigger of subscriber.triggers) {
      const subscribers = this.#byTrigger.get(trigger)
      subscribers?.delete(subscriber)
      if (subscribers?.size === 0) this.#byTrigger.delete(trigger)
    }
    if (this.#byId.size > 0) return
    void this.#receiver?.close()
    this.#receiver = undefined
  }

  /**
   * Returns an iterator over the payloads of one or more triggers. It subscribes on its first `next()`, unsubscribes on
   * `return()`, and ends when the node closes. `next()` can reject with `ERR_MISSED_MESSAGES` (see `onGap`).
   *
   * @throws {HearsayError} `ERR_BAD_OPTION` if a trigger is not a string, a number or an id with its own `toString()`.
   */
  readonly asyncIterableIterator: IteratorFactory = (names) => {
    const triggers = [names].flat().map(triggerName)
    const deliver = (delivery: Delivery, trigger: string): void => {
      if (iterator.isFull(delivery.at)) this.#report(this.#gap('slow'), trigger, [{ iterator }])
      iterator.push(delivery)
    }
    const iterator: TriggerIterator = new TriggerIterator(this.#limit, () => {
      const id = this.#add({ triggers, iterator, deliver })
      return () => this.unsubscribe(id)
    })
    return iterator.payloads() as never // the declared type is a class with private fields
  }

  /** The name of {@link asyncIterableIterator} in graphql-subscriptions 1 and 2. */
  asyncIterator<T>(triggers: string | readonly string[]): AsyncIterableIterator<T> {
    return this.asyncIterableIterator<T>(triggers)
  }

  #add(subscriber: Subscriber): number {
    this.#receiver ??= detached(() => this.#openReceiver())
    this.#byId.set(++this.#lastId, subscriber)
    for (const trigger of subscriber.triggers)
      this.#byTrigger.set(trigger, (this.#byTrigger.get(trigger) ?? new Set<Subscriber>()).add(subscriber))
    return this.#lastId
  }

  #openReceiver(): Topic<Envelope> {
    const topic = this.#openTopic()
    topic.on('gap', (gap) => this.#report(gap, undefined, this.#byId.values()))
    void this.#receive(topic)
    return topic
  }

  async #receive(topic: Topic<Envelope>): Promise<void> {
    for await (const message of topic.messages({ limit: Number.POSITIVE_INFINITY })) {
      for (let i = 0; i < GRACE_MICROTASKS && this.#hasFullIterator(message); i++) await Promise.resolve()
      if (this.#receiver === topic) this.#deliver(message)
    }
    if (this.#receiver !== topic) return
    for (const [id, { iterator }] of this.#byId) {
      iterator?.end() // the node has closed
      this.unsubscribe(id)
    }
  }

  #hasFullIterator({ value: [trigger], at }: TopicMessage<Envelope>): boolean {
    for (const { iterator } of this.#byTrigger.get(trigger) ?? []) if (iterator?.isFull(at) === true) return true
    return false
  }

  #deliver({ value: [trigger, bytes], from, sequence, at }: TopicMessage<Envelope>): void {
    const subscribers = this.#byTrigger.get(trigger)
    if (subscribers === undefined || trigger === null) return
    let payload: unknown
    try {
      payload = this.#codec.decode(bytes)
    } catch (error) {
      return this.#report({ ...this.#gap('undecodable'), from, sequence, error }, trigger, subscribers)
    }
    const delivery = { payload, size: bytes.length, at }
    for (const subscriber of [...subscribers]) if (subscribers.has(subscriber)) subscriber.deliver(delivery, trigger)
  }

  #gap(reason: TopicGap['reason']): TopicGap {
    return { topic: this.#publisher.name, reason, from: undefined, sequence: undefined, missed: 1 }
  }

  #report(gap: TopicGap, trigger: string | undefined, affected: Iterable<Pick<Subscriber, 'iterator'>>): void {
    // By default, another server's fault ends no subscription: clients such as graphql-ws do not subscribe again.
    if (this.#onGap === 'throw' || (this.#onGap === undefined && gap.reason === 'slow')) {
      const message = `the subscription may have missed events (${gap.reason}): subscribe again, and reload the data`
      const error = new HearsayError('ERR_MISSED_MESSAGES', message, { cause: gap })
      for (const { iterator } of affected) iterator?.fail(error)
    }
    if (this.#onGap === undefined && this.listenerCount('gap') === 0)
      this.#warn('ERR_MISSED_MESSAGES', `subscribers may have missed events (${gap.reason}); see the event "gap"`)
    safely(() => this.emit('gap', gap, trigger))
  }

  #warn(code: WarningCode, message: string): void {
    if (this.#warnings.allows({ code, message })) process.emitWarning(`GraphQL: ${message}`, 'HearsayWarning', code)
  }
}

/**
 * Converts a numeric enum or an id to a string, as `PubSub` does. It refuses `undefined` and plain objects, because all
 * users would then share one trigger.
 */
function triggerName(trigger: unknown): string {
  if (typeof trigger === 'number' || typeof trigger === 'bigint') return String(trigger)
  const object: { toString?: () => string } | null = typeof trigger === 'object' ? trigger : null
  const id = object?.toString?.()
  return id === undefined || id.startsWith('[object ') ? checkString('a trigger', trigger as string) : id
}
