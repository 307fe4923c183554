import { BoundedStream } from '../bounded-stream.ts'
import type { StoredChange } from './store-api.ts'

/** What a watch needs of its store. */
export interface WatchHost {
  /** What there is to tell of a key now; undefined if it cannot be read, and will be told again. */
  changeOf(key: string, version: number): StoredChange | undefined
  onEnd(watch: StoreWatch): void
}

/**
 * Changes that one reader has not read yet, the oldest first. Of a key that has changed again only the last change waits,
 * and its value stays in the store: so however slow the reader, it misses nothing that still holds.
 */
export class StoreWatch implements AsyncIterableIterator<StoredChange> {
  readonly #host: WatchHost
  /** By key the number of its last change. */
  readonly #waiting = new Map<string, number>()
  readonly #bell: BoundedStream<true>

  constructor(signal: AbortSignal | undefined, host: WatchHost) {
    this.#host = host
    const onEnd = (): void => {
      this.#waiting.clear()
      host.onEnd(this)
    }
    this.#bell = new BoundedStream({ limit: 1, ...(signal === undefined ? {} : { signal }) }, onEnd)
  }

  get isEnded(): boolean {
    return this.#bell.isEnded
  }

  /** A key has changed; who waits is told by {@link ring}. */
  add(key: string, version: number): void {
    this.#waiting.delete(key) // so that it goes to the end
    this.#waiting.set(key, version)
  }

  ring(): void {
    if (this.#waiting.size > 0) this.#bell.push(true)
  }

  end(): void {
    this.#bell.end()
  }

  async next(): Promise<IteratorResult<StoredChange>> {
    for (;;) {
      const value = this.#take()
      if (value !== undefined) return { done: false, value }
      const { done = false } = await this.#bell.next()
      if (done) return { done, value: undefined }
    }
  }

  async return(): Promise<IteratorResult<StoredChange>> {
    this.end()
    return { done: true, value: undefined }
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  #take(): StoredChange | undefined {
    for (const [key, version] of this.#waiting) {
      this.#waiting.delete(key)
      const change = this.#host.changeOf(key, version)
      if (change !== undefined) return change
    }
    return undefined
  }
}
