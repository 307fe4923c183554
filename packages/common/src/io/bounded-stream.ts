import { Fifo } from '../fifo.ts'
import { numbers, type Rules, SIGNAL } from '../options.ts'

/** Options for an async iterator with a bounded buffer. */
export interface BoundedStreamOptions {
  /** Ends the iteration when aborted. */
  readonly signal?: AbortSignal | undefined
  /** The maximum number of buffered items. When the buffer is full, the oldest item is dropped. Default: 1024. */
  readonly limit?: number
}

const DEFAULT_LIMIT = 1024

/** An async iterator with a bounded buffer and a single consumer. Drops the oldest item on overflow. */
export class BoundedStream<T> implements AsyncIterableIterator<T> {
  protected readonly limit: number
  readonly #onEnd: (stream: BoundedStream<T>) => void
  readonly #signal: AbortSignal | undefined
  readonly #onAbort: () => void = () => this.end()
  readonly #queue = new Fifo<T>()
  readonly #waiting: ((result: IteratorResult<T>) => void)[] = []
  #isEnded = false

  constructor(options: BoundedStreamOptions, onEnd: (stream: BoundedStream<T>) => void) {
    this.limit = options.limit ?? DEFAULT_LIMIT
    this.#onEnd = onEnd
    this.#signal = options.signal
    if (options.signal?.aborted === true) this.#isEnded = true
    else options.signal?.addEventListener('abort', this.#onAbort, { once: true })
  }

  get isEnded(): boolean {
    return this.#isEnded
  }

  /** The number of buffered items. */
  get length(): number {
    return this.#queue.length
  }

  /** Whether the consumer is waiting for an item. */
  get isAwaited(): boolean {
    return this.#waiting.length > 0
  }

  push(item: T): void {
    if (this.#isEnded) return
    const consumer = this.#waiting.shift()
    if (consumer !== undefined) {
      consumer({ done: false, value: item })
      return
    }
    while (!this.hasRoom()) this.onDropped(this.#queue.shift() as T, item)
    this.#queue.push(item)
    this.onQueued(item)
  }

  /** Ends the stream. Buffered items can still be read. */
  end(): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#signal?.removeEventListener('abort', this.#onAbort) // the signal may outlive many streams
    for (const consumer of this.#waiting.splice(0)) consumer({ done: true, value: undefined })
    this.#onEnd(this)
  }

  next(): Promise<IteratorResult<T>> {
    const item = this.#queue.shift()
    if (item !== undefined) {
      this.onConsumed(item)
      return Promise.resolve({ done: false, value: item })
    }
    if (this.#isEnded) return Promise.resolve({ done: true, value: undefined })
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  return(): Promise<IteratorResult<T>> {
    this.#queue.clear()
    this.end()
    return Promise.resolve({ done: true, value: undefined })
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  /** Returns whether another item fits. Must return true when the buffer is empty. */
  protected hasRoom(): boolean {
    return !(this.#queue.length >= this.limit)
  }

  /** Called after an item is buffered. */
  protected onQueued(_item: T): void {}

  /** Called after the consumer takes an item from the buffer. */
  protected onConsumed(_item: T): void {}

  /** Called when the oldest item is dropped to make room for a new one. */
  protected onDropped(_oldest: T, _newest: T): void {}
}

/** The rules for {@link BoundedStreamOptions}. */
export const STREAM_OPTION_RULES: Rules<BoundedStreamOptions> = { signal: SIGNAL, limit: numbers(1) }
