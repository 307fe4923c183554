import { BoundedStream } from 'hearsay-common/io'

/** A bounded iterator that subscribes on its first `next()`, so that an unused iterator holds no resources. */
export class TriggerIterator extends BoundedStream<{ readonly payload: unknown }> {
  readonly #subscribe: () => () => void
  #unsubscribe: (() => void) | undefined
  #error: Error | undefined

  /** @param subscribe - Returns a function that unsubscribes. */
  constructor(limit: number, subscribe: () => () => void) {
    super({ limit }, () => this.#unsubscribe?.())
    this.#subscribe = subscribe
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
