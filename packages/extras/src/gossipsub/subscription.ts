import { EventEmitter } from 'events'
import type { Verdict } from 'hearsay'
import { type BoundedStreamOptions, safely } from 'hearsay-common/io'
import { type Context, Iterators } from 'hearsay/plugin-api'

/** A message on a GossipSub topic. */
export interface GossipsubMessage {
  readonly id: string
  readonly topic: string
  /** Shared with other listeners and with the copies that are still to be sent, so do not modify it. */
  readonly payload: Uint8Array
  /** The name of the publisher. Messages are not signed, so any member could forge it. */
  readonly from: string
  /** The name of the member that this copy came from. */
  readonly via: string
  /** The number of hops from the publisher: 0 for this node's own messages. */
  readonly hops: number
}

/**
 * The result of validation. `'accept'` delivers and forwards the message. `'reject'` discards it and lowers the score
 * of the members that sent it. `'ignore'` discards it without a penalty.
 */
export type GossipsubVerdict = Verdict

/** Options for `node.gossipsub.subscribe()`. */
export interface GossipsubSubscribeOptions {
  /**
   * Checks each message from another member before it is delivered or forwarded. If it throws, returns something else
   * or exceeds `validationTimeoutMs`, the message is ignored and an `ERR_CALLBACK` warning is emitted. Default: accept
   * all.
   */
  readonly validate?: (message: GossipsubMessage) => GossipsubVerdict | Promise<GossipsubVerdict>
  /** Closes the subscription when aborted. */
  readonly signal?: AbortSignal
}

/** The events of a {@link GossipsubSubscription}. */
export interface GossipsubEvents {
  message: [message: GossipsubMessage]
}

/**
 * A subscription to a topic. Every `message` listener and every async iterator receives each message once.
 *
 * @example
 * node.gossipsub.subscribe('prices').on('message', ({ from }) => console.log(from))
 */
export class GossipsubSubscription
  extends EventEmitter<GossipsubEvents>
  implements AsyncIterable<GossipsubMessage>, Disposable
{
  readonly topic: string
  /** @internal */
  readonly validate: GossipsubSubscribeOptions['validate']
  readonly #iterators: Iterators<GossipsubMessage>
  readonly #signal: AbortSignal | undefined
  readonly #close = (): void => this.close()
  #onClose: (() => void) | undefined

  /** @internal Use `node.gossipsub.subscribe()`. */
  constructor(context: Context, topic: string, { validate, signal }: GossipsubSubscribeOptions, onClose: () => void) {
    super()
    this.topic = topic
    this.validate = validate
    this.#iterators = new Iterators(context)
    this.#signal = signal
    this.#onClose = onClose
    signal?.addEventListener('abort', this.#close)
  }

  /** Whether the subscription has been closed. */
  get isClosed(): boolean {
    return this.#onClose === undefined
  }

  /**
   * Returns an async iterator of future messages. It ends when the subscription closes or the signal is aborted. If its
   * buffer overflows, the oldest message is dropped and counted as `ERR_SLOW_CONSUMER` in `stats().dropped`.
   */
  messages(options?: BoundedStreamOptions): AsyncIterableIterator<GossipsubMessage> {
    return this.#iterators.open(options)
  }

  /** Returns {@link messages} with its default options. */
  [Symbol.asyncIterator](): AsyncIterableIterator<GossipsubMessage> {
    return this.messages()
  }

  /** Unsubscribes. Iterators end after yielding their buffered messages. */
  close(): void {
    const onClose = this.#onClose
    this.#onClose = undefined
    this.#signal?.removeEventListener('abort', this.#close)
    this.#iterators.end()
    onClose?.()
  }

  /** Calls {@link close} at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close()
  }

  /** @internal */
  deliver(message: GossipsubMessage): void {
    this.#iterators.push(message)
    safely(() => this.emit('message', message))
  }
}
