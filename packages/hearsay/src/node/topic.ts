import { EventEmitter } from 'node:events'
import { encodeUtf8 } from '../base/utf8.ts'
import type { DeliveryOrder, PostEvent, PostGapEvent, PostRef } from '../protocols/dissemination/index.ts'
import type { BoundedStreamOptions } from './bounded-stream.ts'
import { idOf } from './message-id.ts'
import { safely } from './safely.ts'
import type {
  Published,
  PublishOptions,
  ReadyOptions,
  TopicEvents,
  TopicGap,
  TopicMessage,
  TopicOptions,
} from './topic-api.ts'
import { BlockingReader, type ReaderHost, TopicReader } from './topic-reader.ts'

/** What a topic needs of its node. */
export interface TopicHost extends Pick<ReaderHost, 'now' | 'later' | 'onMissed'> {
  wallClock(): number
  /**
   * @param after what its author has been given, asked when it leaves; undefined if it is not to be repaired
   * @throws HearsayError
   */
  publish(
    topic: string,
    payload: Uint8Array,
    after: (() => readonly PostRef[]) | undefined,
    options: PublishOptions,
  ): Promise<Published>
  ready(options: ReadyOptions): Promise<void>
  closeTopic(topic: Topic): void
  /** An author is to wait for a reader of a topic, until it is released. */
  hold(topic: string, reader: TopicReader, author: string): void
  release(topic: string, reader: TopicReader): void
}

/** How long others wait for a reader that takes nothing. Our choice. */
const PATIENCE_MS = 30_000

/**
 * A subscription to a topic, and the way to publish on it. Every reader (`for await`) and every listener of `message` is
 * given each message once.
 */
export class Topic extends EventEmitter<TopicEvents> implements AsyncIterable<TopicMessage>, Disposable {
  readonly name: string
  readonly #host: TopicHost
  readonly #options: TopicOptions
  readonly #order: DeliveryOrder | undefined
  readonly #readers = new Set<TopicReader>()
  /** By author: the last of its posts that were handed out here since we published; kept if order is causal. */
  readonly #news = new Map<number, number>()
  readonly #close = (): void => this.close()
  #isClosed = false

  /** @internal use `node.topic` */
  constructor(host: TopicHost, name: string, options: TopicOptions, order: DeliveryOrder | undefined) {
    super()
    this.#host = host
    this.name = name
    this.#options = options
    this.#order = order
    options.signal?.addEventListener('abort', this.#close, { once: true })
  }

  /** Whether nothing is handed out any more. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Messages that wait for readers. */
  get waiting(): number {
    return [...this.#readers].reduce((sum, { length }) => sum + length, 0)
  }

  /**
   * Publishes to every member that takes part in broadcasts and has the topic. Resolves when the message is on its way,
   * later if this node's links are full or a slow reader blocks.
   * @throws HearsayError ERR_TOO_LARGE, ERR_ABORTED, ERR_CLOSED
   */
  publish(payload: string | Uint8Array, options: PublishOptions = {}): Promise<Published> {
    const bytes = typeof payload === 'string' ? encodeUtf8(payload) : payload
    const after = this.#options.delivery === 'best-effort' ? undefined : () => this.#takeNews()
    return this.#host.publish(this.name, bytes, after, options)
  }

  /**
   * Waits until there is somebody to publish to, and until this node counts what it misses.
   * @throws HearsayError ERR_ABORTED, ERR_CLOSED
   */
  ready(options: ReadyOptions = {}): Promise<void> {
    return this.#host.ready(options)
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<TopicMessage> {
    return this.messages()
  }

  /** Messages from now on. Ends with the topic or the signal. */
  messages(options: BoundedStreamOptions = {}): AsyncIterableIterator<TopicMessage> {
    const reader = this.#read({ ...this.#options, ...options })
    if (this.#isClosed) reader.end()
    else if (!reader.isEnded) this.#readers.add(reader)
    return reader
  }

  /** Ends the subscription. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#options.signal?.removeEventListener('abort', this.#close)
    for (const reader of [...this.#readers]) reader.end()
    this.#host.closeTopic(this)
  }

  [Symbol.dispose](): void {
    this.close()
  }

  /** @internal a post of the topic has arrived, or will not come */
  take(arrival: PostEvent | PostGapEvent): void {
    const released = this.#order === undefined ? [arrival] : this.#order.take(arrival)
    for (const next of released) {
      if (next.type === 'post') this.#handOut(next)
      else this.tell({ topic: this.name, from: next.author, missed: next.last - next.first + 1, reason: 'lost' })
    }
  }

  /** @internal */
  tell(gap: TopicGap): void {
    safely(() => this.emit('gap', gap))
  }

  #read({ limit, signal, slow, patienceMs = PATIENCE_MS }: TopicOptions): TopicReader {
    const [host, { name }] = [this.#host, this]
    const readerHost: ReaderHost = {
      now: () => host.now(),
      later: (delayMs, action) => host.later(delayMs, action),
      onMissed: () => {
        host.onMissed()
        this.tell({ topic: name, from: undefined, missed: 1, reason: 'slow' })
      },
      hold: (reader, author) => host.hold(name, reader, author),
      release: (reader) => host.release(name, reader),
    }
    const options = { ...(limit === undefined ? {} : { limit }), ...(signal === undefined ? {} : { signal }) }
    const onEnd = (ended: TopicReader): void => void this.#readers.delete(ended)
    if (slow === 'block') return new BlockingReader(options, patienceMs, readerHost, onEnd)
    return new TopicReader(options, readerHost, onEnd)
  }

  #handOut({ post, hops }: PostEvent): void {
    const { sequence, author, body, floor } = post
    const isOwn = hops === 0
    if (!isOwn && floor > 0 && this.#options.order === 'causal') this.#note(post)
    if (isOwn && this.#options.own === false) return
    const message: TopicMessage = {
      id: idOf(post),
      topic: this.name,
      payload: body,
      from: author,
      sequence,
      hops,
      at: this.#host.wallClock(),
    }
    for (const reader of this.#readers) reader.push(message)
    if (this.listenerCount('message') > 0) safely(() => this.emit('message', message))
  }

  /** The latest news last: of too many, the oldest are not named. */
  #note({ origin, sequence }: PostRef): void {
    this.#news.delete(origin)
    this.#news.set(origin, sequence)
  }

  #takeNews(): PostRef[] {
    if (this.#news.size === 0) return []
    const news = [...this.#news].map(([origin, sequence]) => ({ origin, sequence }))
    this.#news.clear()
    return news
  }
}
