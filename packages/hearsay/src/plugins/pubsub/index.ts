import { HearsayError } from '../../base/errors.ts'
import type { Plugin } from '../../node/plugin.ts'
import { type RepairOptions, repairOptions } from '../../protocols/dissemination/index.ts'
import type { Topic } from './topic.ts'
import type { BroadcastStats, PublishResult, TopicMessage, TopicOptions } from './topic-api.ts'
import { checkTopic } from './topic-options.ts'
import { TopicRegistry } from './topic-registry.ts'
import type { MessageTrace, TraceOptions } from './tracing.ts'

export { Topic } from './topic.ts'
export type * from './topic-api.ts'
export type { MessageTrace, TraceOptions } from './tracing.ts'

/** The methods that {@link pubsub} adds to a node. */
export interface PubSubApi {
  /**
   * Subscribes to a pub/sub topic and returns a handle for publishing and receiving. You can publish immediately;
   * messages are retained for a limited time until a neighbor connects.
   *
   * Messages spread along a Plumtree broadcast tree over a HyParView overlay (both Leitão et al., 2007).
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_UNSUPPORTED` if broadcasts are disabled; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const orders = node.topic('orders')
   * orders.on('message', ({ payload }) => console.log(Buffer.from(payload).toString()))
   * await orders.publish('order 42')
   */
  topic(name: string, options?: TopicOptions): Topic

  /**
   * Sends a message to every member that has broadcasts enabled, including this node. Members receive it as
   * `broadcast`.
   *
   * Messages are deduplicated, delivered in the order in which this node sent them, and recovered from peers if they
   * are lost. Resolves once the message has been handed to the network, not when it has been delivered.
   *
   * @param payload - A string (sent as UTF-8) or bytes, at most 60 KiB.
   * @throws {HearsayError} `ERR_TOO_LARGE`; `ERR_UNSUPPORTED` if broadcasts are disabled; `ERR_CLOSED`.
   * @example
   * node.on('broadcast', ({ from, payload }) => console.log(from, Buffer.from(payload).toString()))
   * await node.broadcast('reload')
   */
  broadcast(payload: string | Uint8Array): Promise<PublishResult>

  /**
   * Asks every member that has broadcasts enabled when, and from which peer, it received a message. Each member
   * remembers its last 10,000 messages.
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
}

/** The event that {@link pubsub} adds to a node: a broadcast arrived. Also emitted for this node's own broadcasts. */
export interface PubSubEvent {
  readonly type: 'broadcast'
  readonly message: TopicMessage
}

/** The fields that {@link pubsub} adds to `node.stats()`. */
export interface PubSubStats {
  /** Undefined if broadcasts are disabled. */
  readonly broadcasts?: BroadcastStats
}

/** The topic behind `node.broadcast()`. User topics cannot have an empty name. */
const BROADCAST_TOPIC = ''

/**
 * Adds pub/sub topics, broadcasts and message tracing. It is a default plugin, configured by the `broadcasts` option.
 *
 * @param options - Settings for the repair of lost messages. With `false`, the node receives no topic messages, and the
 *   plugin's methods throw `ERR_UNSUPPORTED`. Default: `true`, which uses the default settings.
 * @throws {OptionError} If a setting is invalid.
 * @example
 * function setup(context: PluginContext): void {
 *   context.use(pubsub()).topic('orders').on('message', console.log)
 * }
 */
export function pubsub(options: boolean | Partial<RepairOptions> = true): Plugin<PubSubApi, PubSubEvent, PubSubStats> {
  if (options === false) return { name: 'pubsub', setup: () => DISABLED }
  const repair = repairOptions(options === true ? {} : options)
  return {
    name: 'pubsub',
    setup(context) {
      const topics = new TopicRegistry(context, repair)
      const broadcasts = topics.open(BROADCAST_TOPIC, {})
      broadcasts.on('message', (message) => context.emit({ type: 'broadcast', message }))
      context.stats(() => ({ broadcasts: topics.stats() }))
      context.hook('close', () => topics.close())
      return {
        topic(name, topicOptions = {}) {
          context.assertOpen()
          checkTopic(name, topicOptions)
          return topics.open(name, topicOptions)
        },
        broadcast: (payload) => broadcasts.publish(payload),
        trace: (id, traceOptions = {}) => topics.tracing.trace(id, traceOptions),
      }
    },
  }
}

const DISABLED: PubSubApi = {
  topic: unsupported,
  broadcast: async () => unsupported(),
  trace: async () => unsupported(),
}

function unsupported(): never {
  throw new HearsayError('ERR_UNSUPPORTED', 'broadcasts are disabled on this node: create it with broadcasts: true')
}
