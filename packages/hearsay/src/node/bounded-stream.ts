import { Fifo } from '../base/fifo.ts'

/** What a bounded stream may be told. */
export interface BoundedStreamOptions {
  /** Ends the iteration. */
  readonly signal?: AbortSignal
  /** Items that may wait for the reader; beyond, the oldest give way. Default 1024. */
  readonly limit?: number
}

const DEFAULT_LIMIT = 1024

/** A queue between a node and one reader, which never grows without end: of what the reader is too slow for, the oldest gives way. */
export class BoundedStream<T> implements AsyncIterableIterator<T> {
  protected readonly limit: number
  readonly #onEnd: (stream: BoundedStream<T>) => void
  readonly #signal: AbortSignal | undefined
  readonly #onAbort: () => void = () => this.end()
  readonly #queue = new Fifo<T>()
  readonly #waiting: ((result: IteratorResult<T>) => void)[] = []
  #isEnded = false

  constructor(options: BoundedStreamOptions, onEnd: (stream: BoundedStream<T>) => void) {
    this.limit = Math.max(1, options.limit ?? DEFAULT_LIMIT)
    this.#onEnd = onEnd
    this.#signal = options.signal
    if (options.signal?.aborted === true) this.#isEnded = true
    else options.signal?.addEventListener('abort', this.#onAbort, { once: true })
  }

  get isEnded(): boolean {
    return this.#isEnded
  }

  /** Items that wait for the reader. */
  get length(): number {
    return this.#queue.length
  }

  push(item: T): void {
    if (this.#isEnded) return
    const reader = this.#waiting.shift()
    if (reader !== undefined) {
      reader({ done: false, value: item })
      return
    }
    while (!this.hasRoom()) this.onDropped(this.#queue.shift() as T, item)
    this.#queue.push(item)
    this.onQueued(item)
  }

  /** Lets the reader have what waits, then ends. */
  end(): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#signal?.removeEventListener('abort', this.#onAbort) // it may outlive many streams
    for (const reader of this.#waiting.splice(0)) reader({ done: true, value: undefined })
    this.#onEnd(this)
  }

  next(): Promise<IteratorResult<T>> {
    const item = this.#queue.shift()
    if (item !== undefined) {
      this.onTaken(item)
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

  /** Whether one item more may wait; there always is room for the first. */
  protected hasRoom(): boolean {
    return !(this.#queue.length >= this.limit)
  }

  /** An item waits for the reader. */
  protected onQueued(_item: T): void {}

  /** The reader has taken an item that had waited. */
  protected onTaken(_item: T): void {}

  /** The oldest item gave way to a new one. */
  protected onDropped(_oldest: T, _newest: T): void {}
}
