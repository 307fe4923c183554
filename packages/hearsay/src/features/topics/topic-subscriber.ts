import { Fifo } from 'hearsay-common'
import { BoundedStream, type BoundedStreamOptions } from 'hearsay-common/io'
import type { TopicMessage } from './topic-api.ts'

type Message = TopicMessage<unknown>

/** The topic operations that a subscriber depends on. */
export interface SubscriberHost {
  /** Returns monotonic time in milliseconds. */
  now(): number
  /** Schedules `action`. Returns a function that cancels it. */
  schedule(delayMs: number, action: () => void): () => void
  /** Called when a `for await` loop starts. Returns the function to call when the loop ends. */
  onLoop(isIdle: () => boolean): () => void
  /** Called when a message is dropped because the subscriber is too slow. */
  onMissed(message: Message): void
  /** Pauses a publisher until `release` is called for `subscriber`. */
  hold(subscriber: TopicSubscriber, publisher: string): void
  release(subscriber: TopicSubscriber): void
}

/**
 * An async iterator over a topic's messages. When its buffer overflows, it drops the oldest message and reports the
 * loss.
 */
export class TopicSubscriber extends BoundedStream<Message> {
  protected readonly host: SubscriberHost
  #endLoop: (() => void) | undefined

  constructor(options: BoundedStreamOptions, host: SubscriberHost, onEnd: (subscriber: TopicSubscriber) => void) {
    super(options, (ended) => onEnd(ended as TopicSubscriber))
    this.host = host
  }

  /** A loop is busy unless it waits for a message. A shutdown waits for busy loops. */
  override [Symbol.asyncIterator](): this {
    this.#endLoop ??= this.host.onLoop(() => this.isAwaited)
    return this
  }

  override next(): Promise<IteratorResult<Message>> {
    if (this.isEnded && this.length === 0) this.#endLoop?.()
    return super.next()
  }

  override return(): Promise<IteratorResult<Message>> {
    this.#endLoop?.()
    return super.return()
  }

  override end(): void {
    if (this.isAwaited) this.#endLoop?.()
    super.end()
  }

  protected override onDropped(oldest: Message): void {
    this.host.onMissed(oldest)
  }
}

/**
 * The maximum number of buffered bytes. The limit is generous, because in-flight messages keep arriving after a pause.
 */
const MAX_BYTES = 64 * 1024 * 1024
/** The approximate memory overhead of one message, in bytes. It excludes the payload. */
const OVERHEAD = 256

/** The memory that the {@link ElasticSubscriber}s of a node use beyond their limits, in bytes. */
export interface SharedBuffer {
  bytes: number
}

/**
 * A subscriber that absorbs bursts. Beyond its limit, it uses a buffer that the node's subscribers share. It may take
 * only half of that buffer, so that an abandoned iterator leaves room for the others.
 */
export class ElasticSubscriber extends TopicSubscriber {
  readonly #shared: SharedBuffer
  /** The size of each message that has arrived while the subscriber was at its limit. */
  readonly #sizes = new Fifo<number>()
  #bytes = 0

  constructor(
    options: BoundedStreamOptions,
    shared: SharedBuffer,
    host: SubscriberHost,
    onEnd: (subscriber: TopicSubscriber) => void,
  ) {
    super(options, host, onEnd)
    this.#shared = shared
  }

  override end(): void {
    while (this.#sizes.length > 0) this.#free()
    super.end()
  }

  protected override hasRoom(): boolean {
    return super.hasRoom() || (this.#bytes < MAX_BYTES / 2 && this.#shared.bytes < MAX_BYTES)
  }

  protected override onQueued({ payload }: Message): void {
    if (this.length <= this.limit) return
    this.#sizes.push(OVERHEAD + payload.length)
    this.#add(OVERHEAD + payload.length)
  }

  protected override onConsumed(): void {
    this.#free()
  }

  protected override onDropped(oldest: Message): void {
    this.#free()
    super.onDropped(oldest)
  }

  #free(): void {
    if (this.#sizes.length > 0) this.#add(-(this.#sizes.shift() as number))
  }

  #add(bytes: number): void {
    this.#bytes += bytes
    this.#shared.bytes += bytes
  }
}

/**
 * A subscriber that pauses publishers when its buffer fills up, and resumes them when the buffer is half empty. If the
 * application reads nothing for `blockTimeoutMs`, the subscriber starts dropping messages instead. It does so until the
 * application catches up.
 */
export class BlockingSubscriber extends TopicSubscriber {
  readonly #blockTimeoutMs: number
  #bytes = 0
  #lastReadAt = 0
  #isBlocking = false
  #hasTimedOut = false
  #cancel: () => void = () => {}

  constructor(
    options: BoundedStreamOptions,
    blockTimeoutMs: number,
    host: SubscriberHost,
    onEnd: (subscriber: TopicSubscriber) => void,
  ) {
    super(options, host, onEnd)
    this.#blockTimeoutMs = blockTimeoutMs
  }

  override end(): void {
    this.#release()
    super.end()
  }

  protected override hasRoom(): boolean {
    return this.#hasTimedOut ? super.hasRoom() : this.#bytes < MAX_BYTES
  }

  protected override onQueued({ payload, from }: Message): void {
    this.#bytes += OVERHEAD + payload.length
    if (this.length < this.limit || this.#hasTimedOut) return
    if (!this.#isBlocking) this.#startBlocking()
    this.host.hold(this, from)
  }

  protected override onConsumed({ payload }: Message): void {
    this.#bytes -= OVERHEAD + payload.length
    this.#lastReadAt = this.host.now()
    if (this.length > this.limit / 2) return
    this.#hasTimedOut = false
    this.#release()
  }

  protected override onDropped(oldest: Message): void {
    this.#bytes -= OVERHEAD + oldest.payload.length
    super.onDropped(oldest)
  }

  #startBlocking(): void {
    this.#isBlocking = true
    this.#lastReadAt = this.host.now()
    this.#watch(this.#blockTimeoutMs)
  }

  #watch(delayMs: number): void {
    this.#cancel = this.host.schedule(delayMs, () => {
      const remainingMs = this.#blockTimeoutMs - (this.host.now() - this.#lastReadAt)
      if (remainingMs > 0) return this.#watch(remainingMs)
      this.#hasTimedOut = true
      this.#release()
    })
  }

  #release(): void {
    if (!this.#isBlocking) return
    this.#isBlocking = false
    this.#cancel()
    this.host.release(this)
  }
}
