import { BoundedStream } from 'hearsay-common/io'
import type { StoredChange } from './store-api.ts'

/** The services that a store provides to a {@link StoreWatch}. */
export interface WatchHost<T> {
  /**
   * Returns a key's current state, or undefined if the key is unreadable. If an unreadable key is later repaired, the
   * repair is reported as a new change.
   */
  changeOf(key: string, version: number): StoredChange<T> | undefined
  /** Called when a `for await` loop starts. Returns the function to call when the loop ends. */
  onLoop(isIdle: () => boolean): () => void
  onEnd(watch: StoreWatch<T>): void
}

/**
 * One watcher's queue of unread changes, oldest first. Each key appears in the queue at most once, and its value is
 * read on delivery. A slow consumer therefore skips intermediate values but always gets the current one.
 */
export class StoreWatch<T> implements AsyncIterableIterator<StoredChange<T>> {
  readonly #host: WatchHost<T>
  /**
   * The past changes to replay before the queued changes. This is a lazy iterator, because a replay may cover every key
   * in the store.
   */
  #replay: Iterator<readonly [key: string, version: number]> | undefined
  /** The version of the latest unread change, by key. */
  readonly #waiting = new Map<string, number>()
  readonly #wakeups: BoundedStream<true>
  #endLoop: (() => void) | undefined
  #isAwaited = false

  constructor(signal: AbortSignal | undefined, host: WatchHost<T>, replay?: Iterable<readonly [string, number]>) {
    this.#host = host
    this.#replay = replay?.[Symbol.iterator]()
    const onEnd = (): void => {
      this.#replay = undefined
      this.#waiting.clear()
      host.onEnd(this)
    }
    this.#wakeups = new BoundedStream({ limit: 1, ...(signal === undefined ? {} : { signal }) }, onEnd)
  }

  get isEnded(): boolean {
    return this.#wakeups.isEnded
  }

  /**
   * Queues a change. If the consumer is waiting, it resumes in a microtask, so it never runs in the middle of a store
   * update.
   */
  add(key: string, version: number): void {
    this.#waiting.delete(key) // moves the key to the end of the queue
    this.#waiting.set(key, version)
    if (this.#wakeups.length === 0) this.#wakeups.push(true)
  }

  end(): void {
    this.#wakeups.end()
  }

  async next(): Promise<IteratorResult<StoredChange<T>>> {
    for (;;) {
      const value = this.#take()
      if (value !== undefined) return { done: false, value }
      this.#isAwaited = true
      const { done = false } = await this.#wakeups.next().catch((error: unknown) => {
        this.#endLoop?.()
        throw error
      })
      this.#isAwaited = false
      if (done) return this.return()
    }
  }

  async return(): Promise<IteratorResult<StoredChange<T>>> {
    this.#endLoop?.()
    this.end()
    return { done: true, value: undefined }
  }

  /** A loop is busy unless it waits for a change. A shutdown waits for busy loops. */
  [Symbol.asyncIterator](): this {
    this.#endLoop ??= this.#host.onLoop(() => this.#isAwaited)
    return this
  }

  #take(): StoredChange<T> | undefined {
    while (this.#replay !== undefined) {
      const next = this.#replay.next()
      if (next.done === true) this.#replay = undefined
      const change = next.done === true ? undefined : this.#host.changeOf(...next.value)
      if (change !== undefined) return change
    }
    for (const [key, version] of this.#waiting) {
      this.#waiting.delete(key)
      const change = this.#host.changeOf(key, version)
      if (change !== undefined) return change
    }
    return undefined
  }
}
