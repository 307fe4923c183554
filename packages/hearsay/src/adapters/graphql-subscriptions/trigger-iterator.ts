import { BoundedStream } from 'hearsay-common/io'

/** The default bounds of a buffer. A client that keeps reading can catch up with a large burst. */
const MAX_BYTES = 64 * 1024 * 1024
const MAX_STALLED_PAYLOADS = 1024
const STALL_MS = 10_000
/** What a buffered payload costs beyond its encoding. */
const OVERHEAD_BYTES = 256

/** A decoded payload, which all subscribers of its trigger share. */
export interface Delivery {
  readonly payload: unknown
  /** The size of the encoded payload, in bytes. */
  readonly size: number
  /** When the payload arrived, in milliseconds since the Unix epoch. */
  readonly at: number
}

/** A bounded iterator that subscribes on its first `next()`, so that an unused iterator holds no resources. */
export class TriggerIterator extends BoundedStream<Delivery> {
  readonly #subscribe: () => () => void
  readonly #hasOwnLimit: boolean
  #unsubscribe: (() => void) | undefined
  #error: Error | undefined
  #bytes = 0
  /** When the first payload arrived since the last read. */
  #unreadSince: number | undefined
  #lastAt = 0

  /** @param subscribe - Returns a function that unsubscribes. */
  constructor(limit: number | undefined, subscribe: () => () => void) {
    super({ limit: limit ?? Number.POSITIVE_INFINITY }, () => this.#unsubscribe?.())
    this.#subscribe = subscribe
    this.#hasOwnLimit = limit !== undefined
  }

  /** Returns whether a payload that arrives at the time `at` would overflow the buffer. */
  isFull(at: number): boolean {
    if (this.#hasOwnLimit) return this.length >= this.limit
    const isStalled = at - (this.#unreadSince ?? at) >= STALL_MS
    return this.length > 0 && (this.#bytes >= MAX_BYTES || (isStalled && this.length >= MAX_STALLED_PAYLOADS))
  }

  override push(delivery: Delivery): void {
    this.#lastAt = delivery.at
    super.push(delivery)
  }

  protected override hasRoom(): boolean {
    return !this.isFull(this.#lastAt)
  }

  protected override onQueued({ size, at }: Delivery): void {
    this.#bytes += size + OVERHEAD_BYTES
    this.#unreadSince ??= at
  }

  protected override onConsumed(delivery: Delivery): void {
    this.onDropped(delivery)
    this.#unreadSince = undefined
  }

  protected override onDropped({ size }: Delivery): void {
    this.#bytes -= size + OVERHEAD_BYTES
  }

  /** Returns an iterator over the unwrapped payloads, for the application. */
  payloads(): AsyncIterableIterator<unknown> {
    const iterator: AsyncIterableIterator<unknown> = {
      next: () => this.#nextPayload(),
      return: () => {
        this.#error = undefined
        return this.return()
      },
      throw: async (error: unknown) => {
        await iterator.return?.()
        throw error
      },
      [Symbol.asyncIterator]: () => iterator,
    }
    return iterator
  }

  /** Unsubscribes. After the buffered payloads have been read, `next()` throws `error`. */
  fail(error: Error): void {
    if (!this.isEnded) this.#error = error
    this.end()
  }

  async #nextPayload(): Promise<IteratorResult<unknown>> {
    if (!this.isEnded) this.#unsubscribe ??= this.#subscribe()
    const result = await this.next()
    if (result.done !== true) return { done: false, value: result.value.payload }
    const error = this.#error
    this.#error = undefined
    if (error !== undefined) throw error
    return result
  }
}
