import { decodeUtf8, HearsayError, type Overrides } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import type { TypedCodec } from '../../plugin-api/codec.ts'
import { checkOpening } from '../../plugin-api/handle.ts'
import { rpc } from '../rpc/index.ts'
import { type RetentionOptions, retentionOptions } from './protocol/options.ts'
import type {
  BroadcastStats,
  PublishOptions,
  PublishResult,
  TopicGap,
  TopicMessage,
  TopicOptions,
  ValidationStats,
} from './topic-api.ts'
import { checkConfirm, TOPIC_RULES, warnOfPattern } from './topic-options.ts'
import { BROADCAST_TOPIC, TopicRegistry } from './topic-registry.ts'
import { TOPICS_METHOD } from './topic-report.ts'
import type { Topic } from './topic.ts'
import type { MessageTrace, TraceOptions } from './tracing.ts'

export { Topic } from './topic.ts'
export type * from './topic-api.ts'
export type { MessageTrace, TraceOptions } from './tracing.ts'
export { confirmers, MAX_VALIDATION_MS } from './confirmer.ts'
export type { RetentionOptions } from './protocol/options.ts'

/** The methods that {@link topics} adds to a node. */
export interface TopicsApi {
  /**
   * Returns a handle for publishing and subscribing to a pub/sub topic. The handle subscribes when you add a listener
   * or start iterating. From then on, it receives every message that any member publishes. If a message is lost, the
   * handle emits a `gap` event.
   *
   * Messages go only to the members that subscribe. Publishers retain each message for a minute, and retransmit it if a
   * subscriber has missed it.
   *
   * @param name - 1 to 128 bytes of UTF-8. Names match exactly, so a pattern such as `orders.*` is refused.
   * @throws {HearsayError} `ERR_UNSUPPORTED` if broadcasts are disabled; `ERR_BAD_OPTION`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const orders = node.topic('orders')
   * orders.on('message', ({ text }) => console.log(text))
   * await orders.publish('order 42')
   */
  topic(name: string, options?: TopicOptions & { readonly codec?: 'bytes' }): Topic
  /**
   * Returns a handle for a topic whose values are strings.
   *
   * @example
   * node.topic('log', { codec: 'text' }).on('message', ({ value }) => console.log(value.toUpperCase()))
   */
  topic(name: string, options: TopicOptions<string> & { readonly codec: 'text' }): Topic<string>
  /**
   * Returns a handle for a topic whose values have the type `T`.
   *
   * @example
   * const prices = node.topic<{ symbol: string; cents: number }>('prices', { codec: 'json' })
   * prices.on('message', ({ value }) => console.log(value.symbol, value.cents))
   * await prices.publish({ symbol: 'ACME', cents: 4200 })
   */
  topic<T = unknown>(name: string, options: TopicOptions<T> & { readonly codec: TypedCodec<T> }): Topic<T>

  /**
   * Sends a message to every member that has broadcasts enabled, including this node. Members receive it as a
   * `broadcast` event.
   *
   * Broadcasts have the same guarantees as a topic, as if every member had subscribed at startup. A member that misses
   * a broadcast emits `broadcast-gap`. Resolves once the message is queued for sending, not when it has been delivered.
   *
   * @param payload - A string (sent as UTF-8) or bytes, at most 16 MiB.
   * @throws {HearsayError} `ERR_TOO_LARGE`; `ERR_BAD_OPTION`; `ERR_UNSUPPORTED` if broadcasts are disabled;
   *   `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * node.on('broadcast', ({ from, text }) => console.log(from, text))
   * await node.broadcast('reload')
   */
  broadcast(payload: string | Uint8Array, options?: PublishOptions): Promise<PublishResult>

  /**
   * Traces how a message spread. Every member that has broadcasts enabled reports when it received the message, and
   * from which peer. Each member remembers at least its last 10,000 messages.
   *
   * @param id - The id of a message published by any member.
   * @throws {HearsayError} `ERR_BAD_OPTION` for a malformed id or timeout; `ERR_UNSUPPORTED` if broadcasts are
   *   disabled; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const { id } = await node.topic('orders').publish('order 42')
   * const { arrivals } = await node.trace(id)
   * for (const { member, afterMs } of arrivals) console.log(member, afterMs)
   */
  trace(id: string, options?: TraceOptions): Promise<MessageTrace>

  /**
   * Sends an empty message to every member that has broadcasts enabled, for use with {@link trace}. The message follows
   * the same route as a broadcast. It is not retransmitted, and no member emits it as an event.
   *
   * @throws {HearsayError} `ERR_UNSUPPORTED` if broadcasts are disabled; `ERR_CLOSED`.
   * @example
   * const { id } = await node.sendTestMessage()
   * setTimeout(async () => console.log(await node.trace(id)), 1000)
   */
  sendTestMessage(): Promise<PublishResult>
}

/** The events that {@link topics} adds to a node. They report received and missed broadcasts. */
export type TopicsPluginEvent =
  | { readonly type: 'broadcast'; readonly message: TopicMessage }
  | { readonly type: 'broadcast-gap'; readonly gap: TopicGap }

/** The fields that {@link topics} adds to `node.stats()`. */
export interface TopicsStats {
  /** The pub/sub statistics. Undefined if broadcasts are disabled. */
  readonly broadcasts?: BroadcastStats
  /** The message validation statistics. Undefined if broadcasts are disabled. */
  readonly validation?: ValidationStats
}

/**
 * Adds pub/sub topics, broadcasts and message tracing. It is a default plugin, configured by the `broadcasts` option.
 *
 * @param options - How long messages are retained. With `false`, the node receives no topic messages, and the
 *   plugin's methods throw `ERR_UNSUPPORTED`. Default: `true`, which uses the default settings.
 * @throws {HearsayError} `ERR_BAD_OPTION` if a setting is invalid.
 * @example
 * function setup(context: PluginContext): void {
 *   context.use(topics()).topic('orders').on('message', console.log)
 * }
 */
export function topics(
  options: boolean | Overrides<RetentionOptions> = true,
): Plugin<TopicsApi, TopicsPluginEvent, TopicsStats> {
  if (options === false) return { name: 'topics', setup: () => DISABLED }
  const retention = retentionOptions(options === true ? {} : options)
  return {
    name: 'topics',
    setup(context) {
      const registry = new TopicRegistry(context, retention)
      const { tracing } = registry
      const broadcasts = registry.open<Uint8Array>(BROADCAST_TOPIC, {})
      broadcasts.on('message', (message) => context.emit({ type: 'broadcast', message }))
      broadcasts.on('gap', (gap) => context.emit({ type: 'broadcast-gap', gap }))
      context.stats(() => ({ broadcasts: registry.stats(), validation: { ...registry.validationStats } }))
      // Using the plugin during setup would install it earlier, and so change the order of the `leave` hooks.
      context.hook('start', () => {
        context.use(rpc()).handle(TOPICS_METHOD, (name) => JSON.stringify(registry.report(decodeUtf8(name))))
      })
      const topic = (name: string, topicOptions: TopicOptions<unknown> = {}): Topic<unknown> => {
        checkOpening(context, { kind: 'topic', name }, topicOptions, TOPIC_RULES)
        warnOfPattern(context, name)
        if (topicOptions.confirm !== undefined) checkConfirm(topicOptions.confirm)
        return registry.open(name, topicOptions)
      }
      return {
        topic: topic as TopicsApi['topic'],
        broadcast: (payload, publishOptions) => broadcasts.publish(payload, publishOptions),
        trace: (id, traceOptions = {}) => tracing.trace(id, traceOptions),
        sendTestMessage: () => registry.sendTestMessage(),
      }
    },
  }
}

const DISABLED: TopicsApi = {
  topic: unsupported,
  broadcast: async () => unsupported(),
  trace: async () => unsupported(),
  sendTestMessage: async () => unsupported(),
}

function unsupported(): never {
  throw new HearsayError('ERR_UNSUPPORTED', 'broadcasts are disabled on this node: create it with broadcasts: true')
}
