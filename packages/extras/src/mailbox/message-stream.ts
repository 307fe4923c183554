import { BoundedStream, forkSignal } from 'hearsay-common/io'

/** The source of a {@link MessageStream}. */
export interface MessageSource<T> {
  /** Resolves when the source may be read. */
  ready(signal: AbortSignal): Promise<void>
  /** Lazily yields the items that are available now and have not been yielded before. */
  scan(): Iterator<T>
  /** Calls `wake` when there may be new items, and `end` when the source closes. Returns a function that unsubscribes. */
  subscribe(wake: () => void, end: () => void): () => void
}

/** An async iterator that reads items on demand. It buffers nothing and never drops an item. */
export class MessageStream<T> implements AsyncIterableIterator<T> {
  readonly #source: MessageSource<T>
  readonly #wakeups: BoundedStream<true>
  readonly #ended = new AbortController()
  #isReady = false
  #scan: Iterator<T> | undefined

  constructor(source: MessageSource<T>, signal: AbortSignal | undefined) {
    let unsubscribe = (): void => {}
    this.#source = source
    this.#wakeups = new BoundedStream({ limit: 1, ...(signal && { signal }) }, () => {
      unsubscribe()
      if (!this.#isReady) this.#ended.abort()
    })
    if (this.#wakeups.isEnded) return
    unsubscribe = source.subscribe(
      () => this.#wakeups.push(true),
      () => this.#wakeups.end(),
    )
  }

  async next(): Promise<IteratorResult<T>> {
    if (!this.#isReady && !this.#wakeups.isEnded) await this.#waitUntilReady()
    while (!this.#wakeups.isEnded) {
      this.#scan ??= this.#source.scan()
      const result = this.#scan.next()
      if (result.done !== true) return result
      this.#scan = undefined
      await this.#wakeups.next()
    }
    return { done: true, value: undefined }
  }

  async return(): Promise<IteratorResult<T>> {
    this.#wakeups.end()
    return { done: true, value: undefined }
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  async #waitUntilReady(): Promise<void> {
    try {
      await this.#source.ready(forkSignal(this.#ended.signal))
      this.#isReady = true
    } catch (error) {
      if (this.#wakeups.isEnded) return
      this.#wakeups.end() // `for await` does not call `return()` after a rejection
      throw error
    }
  }
}
