/**
 * A handle to a payload that this node shares with the cluster until the handle is closed. Returned by `node.share()`
 * and `node.fetch()`.
 *
 * @example
 * await using model = await node.share('model.bin')
 * await node.topic('models').publish(model.id)
 */
export class SharedPayload implements AsyncDisposable {
  /** The content hash that identifies the payload, as 64 hexadecimal digits. Pass it to `node.fetch()`. */
  readonly id: string
  /** The size of the payload, in bytes. */
  readonly size: number
  readonly #release: () => Promise<void>
  readonly #signal: AbortSignal | undefined
  readonly #onAbort = (): void => void this.close()
  #closing: Promise<void> | undefined

  /** @internal Use `node.share()` or `node.fetch()`. */
  constructor(id: string, size: number, release: () => Promise<void>, signal: AbortSignal | undefined) {
    this.id = id
    this.size = size
    this.#release = release
    this.#signal = signal
    if (signal?.aborted === true) this.#onAbort()
    else signal?.addEventListener('abort', this.#onAbort, { once: true })
  }

  /**
   * Closes the handle. Once all handles to the payload are closed, the node stops sharing it and closes its file. The
   * file is not deleted.
   *
   * @example
   * const model = await node.share('model.bin')
   * await model.close()
   */
  close(): Promise<void> {
    this.#signal?.removeEventListener('abort', this.#onAbort)
    this.#closing ??= this.#release()
    return this.#closing
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
