import type { CodecOption } from 'hearsay'
import { BoundedMap, decodeUtf8, IntervalSet, toHex } from 'hearsay-common'
import {
  checkedPayload,
  checkOptions,
  checkText,
  checkValue,
  HearsayError,
  type PeerId,
  type TopicMessageEvent,
} from 'hearsay/core'
import {
  alreadyOpen,
  assertCanSend,
  BestEffortDrain,
  CODEC,
  type Context,
  type Decoded,
  type Encodable,
  encodeValue,
  handleContext,
  judge,
  type Judgment,
  type MountedProtocol,
  nameOf,
  resolveCodec,
  type TypedCodec,
  WAIT_RULES,
  type WaitOptions,
  warnOfCallback,
  withWaitLimits,
} from 'hearsay/plugin-api'
import type { GossipsubSettings } from './options.ts'
import type { GossipSub } from './protocol/gossip-sub.ts'
import type { MessageId, PubSubMessage } from './protocol/messages.ts'
import { topicQueue } from './protocol/protocol.ts'
import { type GossipsubSubscribeOptions, GossipsubSubscription, type RawMessage } from './subscription.ts'

const MAX_PUBLISHERS = 4096
/**
 * The maximum number of ranges of received sequence numbers to store per publisher. Above this limit, the publisher's
 * ranges are cleared.
 */
const MAX_RUNS = 256
/**
 * The size of the counter at the end of a message id, in bytes. The bytes before it identify the publisher's instance.
 */
const COUNTER_BYTES = 4

/**
 * Detects duplicates by storing each publisher's received sequence numbers as ranges. Storing only the highest number
 * would be unsafe: one forged high number would make real messages look like duplicates.
 */
class ReceivedNumbers {
  readonly #byPublisher = new BoundedMap<string, IntervalSet>(MAX_PUBLISHERS)

  /** Returns whether the id is new. */
  add(id: MessageId): boolean {
    const publisher = id.slice(0, -COUNTER_BYTES)
    let numbers = this.#byPublisher.get(publisher)
    if (numbers === undefined || numbers.count > MAX_RUNS)
      this.#byPublisher.set(publisher, (numbers = new IntervalSet()))
    return numbers.add(
      id
        .slice(-COUNTER_BYTES)
        .split('')
        .reduce((sum, byte) => 256 * sum + byte.charCodeAt(0), 0),
    )
  }
}

/** The result of `node.gossipsub.publish()`. */
export interface GossipsubReceipt {
  readonly id: string
  /** The number of members that the message was sent to directly. */
  readonly sentTo: number
  /**
   * Whether the message was queued because no other subscriber is known. It waits up to `queueTtlMs` for a subscriber.
   */
  readonly isQueued: boolean
}

/** How long a leaving node waits after its last publish, so that peers can still request the message. */
const LINGER_MS = 1500
const EMPTY = new Uint8Array(0)

/**
 * `node.gossipsub`. Its topics are separate from those of `node.topic()`.
 *
 * @example
 * await node.gossipsub.publish('prices', '42.5')
 */
export class Gossipsub {
  readonly #context: Context
  readonly #mounted: MountedProtocol<GossipSub, TopicMessageEvent>
  readonly #settings: GossipsubSettings
  readonly #drain: BestEffortDrain
  readonly #received = new ReceivedNumbers()
  readonly #subscriptions = new Map<string, Pick<GossipsubSubscription, 'validate' | 'deliver' | 'close'>>()

  /** @internal Use the `gossipsub` plugin. */
  constructor(context: Context, mounted: MountedProtocol<GossipSub, TopicMessageEvent>, settings: GossipsubSettings) {
    this.#context = context
    this.#mounted = mounted
    this.#settings = settings
    this.#drain = new BestEffortDrain(context, 'gossipsub', LINGER_MS)
    mounted.on('topic-message', (event) => this.#deliver(event))
    context.hook('close', () => {
      for (const subscription of this.#subscriptions.values()) void subscription.close()
    })
  }

  /** Subscribes to a topic whose values are strings. */
  subscribe(
    topic: string,
    options: GossipsubSubscribeOptions<string> & { readonly codec: 'text' },
  ): GossipsubSubscription<string>
  /** Subscribes to a topic whose values have the type `T`. */
  subscribe<T>(
    topic: string,
    options: GossipsubSubscribeOptions<T> & { readonly codec: TypedCodec<T> },
  ): GossipsubSubscription<T>
  /**
   * Subscribes to a topic. The subscription also receives this node's own messages. A node has one subscription per
   * topic, which can have many listeners and iterators.
   *
   * @param topic - 1 to 256 characters.
   * @throws {HearsayError} `ERR_BUSY` if the topic has an open subscription; `ERR_TOO_LARGE` if this node already has
   *   `maxTopicsPerPeer` subscriptions; `ERR_BAD_OPTION`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * for await (const { from } of node.gossipsub.subscribe('prices')) console.log(from)
   */
  subscribe(topic: string, options?: GossipsubSubscribeOptions): GossipsubSubscription
  subscribe<T>(topic: string, options: GossipsubSubscribeOptions<T> = {}): GossipsubSubscription<T> {
    const context = this.#context
    const { layer } = this.#mounted
    const { maxTopicLength, maxTopicsPerPeer } = this.#settings.layer.options
    checkText('topic', topic, maxTopicLength)
    checkOptions(options, { codec: CODEC, validate: 'function', signal: WAIT_RULES.signal })
    assertCanSend(context, options.signal)
    if (this.#subscriptions.has(topic)) throw alreadyOpen('gossipsub topic', topic)
    if (this.#subscriptions.size >= maxTopicsPerPeer)
      throw new HearsayError('ERR_TOO_LARGE', `this node has reached gossipsub.maxTopicsPerPeer (${maxTopicsPerPeer})`)
    const subscription = new GossipsubSubscription(context, topic, options, () => {
      this.#subscriptions.delete(topic)
      if (!context.node.isClosed) context.run(() => layer.unsubscribe(topic))
    })
    this.#subscriptions.set(topic, subscription)
    context.run(() => layer.subscribe(topic))
    return subscription
  }

  /**
   * Publishes a message to the subscribers of a topic. This node need not subscribe to the topic.
   *
   * Resolves once the message has been handed to the network and the topic's send queues have room. It does not wait
   * for delivery.
   *
   * @param value - A string (sent as UTF-8) or bytes. With the `codec` option, any value that the codec accepts. The
   *   encoded size must not exceed `maxMessageBytes` (default: 1 MiB).
   * @throws {HearsayError} `ERR_TOO_LARGE`; `ERR_BAD_OPTION`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const { sentTo } = await node.gossipsub.publish('prices', '42.5')
   */
  async publish<const C extends CodecOption = 'bytes'>(
    topic: string,
    value: Encodable<Decoded<NoInfer<C>>>,
    options: WaitOptions & { readonly codec?: C | undefined } = {},
  ): Promise<GossipsubReceipt> {
    const { signal, codec } = checkOptions(options, { ...WAIT_RULES, codec: CODEC })
    const { maxTopicLength, maxMessageBytes } = this.#settings.layer.options
    checkText('topic', topic, maxTopicLength)
    const bytes = checkedPayload(encodeValue(resolveCodec(codec), value), maxMessageBytes, 'gossipsub.maxMessageBytes')
    assertCanSend(this.#context, signal)
    this.#drain.beforeSend()
    const receipt = this.#context.run(() => this.#mounted.layer.publish(topic, bytes))
    this.#received.add(receipt.id)
    await withWaitLimits(this.#context.host, 'publish()', options, (ended) =>
      this.#mounted.drained({ key: topicQueue(topic), signal: ended }),
    )
    return { ...receipt, id: formatMessageId(receipt.id) }
  }

  /** Returns the sorted names of the other members that subscribe to a topic. */
  subscribers(topic: string): string[] {
    return this.#names(this.#mounted.layer.peersOf(checkValue('a topic', topic, 'string')))
  }

  /**
   * Returns the sorted names of the members in this node's mesh for a topic. The node forwards full messages to these
   * members.
   */
  mesh(topic: string): string[] {
    return this.#names(this.#mounted.layer.meshOf(checkValue('a topic', topic, 'string')))
  }

  /**
   * Returns this node's scores for the other members, keyed by member name. Only members that run the GossipSub plugin
   * are included. Scores start at 0. A member with a negative score is removed from the meshes. A member whose score is
   * below `score.graylistThreshold` (default: -80) is ignored.
   *
   * @example
   * for (const [name, score] of node.gossipsub.scores()) if (score < 0) console.warn(`${name} misbehaves`)
   */
  scores(): Map<string, number> {
    const { peers, layer } = this.#mounted
    return new Map(peers.neighbors.map((peer) => [nameOf(this.#context, peer), layer.scoreOf(peer)]))
  }

  /** @internal Called by the GossipSub layer to validate a message. The application's validator runs asynchronously. */
  validate(
    { topic = '', data = EMPTY, from = EMPTY, hops = 1 }: PubSubMessage,
    id: MessageId,
    via: PeerId,
  ): 'accept' | 'ignore' | 'defer' {
    if (!this.#received.add(id)) return 'ignore'
    const validate = this.#subscriptions.get(topic)?.validate
    if (validate === undefined) return 'accept'
    const context = this.#context
    const message = this.#toMessage({ id, topic, data, via, publisher: from, hops })
    this.#judge(validate, message, (verdict) => context.run(() => this.#mounted.layer.report(id, verdict)))
    return 'defer'
  }

  /** The layer has validated a message from another member, but not one of this node. */
  #deliver(event: TopicMessageEvent): void {
    const subscription = this.#subscriptions.get(event.topic)
    const message = this.#toMessage(event)
    if (subscription?.validate === undefined || event.via !== this.#context.membership.self)
      return subscription?.deliver(message)
    this.#judge(subscription.validate, this.#toMessage(event), (verdict) => {
      if (verdict === 'accept' && this.#subscriptions.get(event.topic) === subscription) subscription.deliver(message)
    })
  }

  #judge(
    validate: NonNullable<GossipsubSubscription['validate']>,
    message: RawMessage,
    onVerdict: (verdict: Extract<Judgment, string>) => void,
  ): void {
    const context = this.#context
    const { topic } = message
    const { validationTimeoutMs } = this.#settings
    const report = (result: Judgment): void => {
      if (typeof result === 'object')
        warnOfCallback(
          handleContext(context, 'gossipsub topic', topic),
          `gossipsub validate ("${topic}")`,
          result.error,
        )
      if (!context.node.isClosed) onVerdict(typeof result === 'object' ? 'ignore' : result)
    }
    void Promise.resolve().then(() => judge(context.host, validationTimeoutMs, () => validate(message), report))
  }

  #toMessage({ id, topic, data, via, publisher = EMPTY, hops = 0 }: Omit<TopicMessageEvent, 'type'>): RawMessage {
    const from = decodeUtf8(publisher)
    return { id: formatMessageId(id), topic, payload: data.slice(), from, via: nameOf(this.#context, via), hops }
  }

  #names(peers: readonly PeerId[]): string[] {
    return peers.map((peer) => nameOf(this.#context, peer)).sort()
  }
}

function formatMessageId(id: MessageId): string {
  return toHex(Uint8Array.from(id, (byte) => byte.charCodeAt(0)))
}
