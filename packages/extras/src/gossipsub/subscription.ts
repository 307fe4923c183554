import type { Codec, CodecOption, Verdict } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import {
  bindCallbacks,
  type BoundedStreamOptions,
  type Context,
  decodeValue,
  Handle,
  handleContext,
  type HandleEvents,
  Iterators,
  resolveCodec,
} from 'hearsay/plugin-api'

/** A message on a GossipSub topic. */
export interface GossipsubMessage<T = Uint8Array> {
  readonly id: string
  readonly topic: string
  /** The payload. All listeners and iterators get the same copy. */
  readonly payload: Uint8Array
  /** The payload as decoded by the subscription's codec. */
  readonly value: T
  /** The name of the publisher. Messages are not signed, so any member could forge this name. */
  readonly from: string
  /** The name of the member that this copy came from. */
  readonly via: string
  /** The number of hops from the publisher: 0 for this node's own messages. */
  readonly hops: number
}

/** A message before its payload is decoded. */
export type RawMessage = Omit<GossipsubMessage, 'value'>

/**
 * The result of validation. `'accept'` delivers and forwards the message. `'reject'` discards it and lowers the score
 * of the members that sent it. `'ignore'` discards it without a penalty.
 */
export type GossipsubVerdict = Verdict

/** Options for `node.gossipsub.subscribe()`. */
export interface GossipsubSubscribeOptions<T = Uint8Array> {
  /**
   * Converts payloads to `message.value`. A payload that the codec rejects causes the warning `ERR_UNDECODABLE`.
   * Default: `'bytes'`.
   */
  readonly codec?: CodecOption<T> | undefined
  /**
   * Checks each message from another member before it is delivered or forwarded. If the function throws, returns an
   * invalid verdict or exceeds `validationTimeoutMs`, the node ignores the message and emits an `ERR_CALLBACK` warning.
   * This node's own messages are sent unchecked, but are checked before this subscription gets them. Default: accept
   * all.
   */
  readonly validate?: (message: GossipsubMessage<T>) => GossipsubVerdict | Promise<GossipsubVerdict>
  /** Closes the subscription when aborted. */
  readonly signal?: AbortSignal
}

/** The events of a {@link GossipsubSubscription}. */
export interface GossipsubEvents<T = Uint8Array> extends HandleEvents {
  message: [message: GossipsubMessage<T>]
}

/**
 * A subscription to a topic. Every `message` listener and every async iterator receives each message once.
 *
 * `ready()` resolves when the node has joined. `close()` unsubscribes. Iterators then yield their buffered messages and
 * end.
 *
 * @example
 * node.gossipsub.subscribe('prices').on('message', ({ from }) => console.log(from))
 */
export class GossipsubSubscription<T = Uint8Array>
  extends Handle<GossipsubEvents<T>>
  implements AsyncIterable<GossipsubMessage<T>>
{
  /** @internal */
  readonly validate: ((message: RawMessage) => GossipsubVerdict | Promise<GossipsubVerdict>) | undefined
  readonly #context: Context
  readonly #codec: Codec<T>
  readonly #iterators: Iterators<GossipsubMessage<T>>
  readonly #onClose: () => void

  /** @internal Use `node.gossipsub.subscribe()`. */
  constructor(context: Context, topic: string, options: GossipsubSubscribeOptions<T>, onClose: () => void) {
    const { validate, signal } = bindCallbacks(options)
    const codec = resolveCodec(options.codec) as Codec<T>
    super(context, 'gossipsub topic', topic, signal)
    this.validate =
      validate &&
      ((raw) => {
        const message = this.#decode(raw)
        return message === undefined ? 'ignore' : validate(message)
      })
    this.#context = handleContext(context, 'gossipsub topic', topic)
    this.#codec = codec
    this.#iterators = new Iterators(context)
    this.#onClose = onClose
  }

  /**
   * Returns an async iterator of future messages. It ends when the subscription closes or the signal is aborted. If its
   * buffer overflows, the oldest message is dropped and counted as `ERR_SLOW_CONSUMER` in `stats().dropped`.
   */
  messages(options?: BoundedStreamOptions): AsyncIterableIterator<GossipsubMessage<T>> {
    return this.#iterators.open(options)
  }

  /** Returns {@link messages} with its default options. */
  [Symbol.asyncIterator](): AsyncIterableIterator<GossipsubMessage<T>> {
    return this.messages()
  }

  /** @internal */
  deliver(raw: RawMessage): void {
    const message = this.#decode(raw)
    if (message === undefined) return
    this.#iterators.push(message)
    this.dispatch('message', message)
  }

  protected override release(): [] {
    this.#iterators.end()
    this.#onClose()
    return []
  }

  #decode(raw: RawMessage): GossipsubMessage<T> | undefined {
    try {
      return { ...raw, value: decodeValue(this.#codec, raw.payload, `a message on "${this.name}"`) }
    } catch (error) {
      this.#context.warn({ code: 'ERR_UNDECODABLE', message: errorMessage(error), peer: raw.via })
      return undefined
    }
  }
}
