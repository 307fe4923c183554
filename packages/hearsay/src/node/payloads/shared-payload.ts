/** A payload that this node has, and offers to the others until it is closed. */
export class SharedPayload implements AsyncDisposable {
  /** What it is called by everywhere: a hash over all of it, 64 hexadecimal digits. */
  readonly id: string
  /** Bytes. */
  readonly size: number
  readonly #end: () => Promise<void>
  readonly #signal: AbortSignal | undefined
  readonly #onAbort = (): void => void this.close()
  #closing: Promise<void> | undefined

  /** @internal use `node.share` or `node.fetch` */
  constructor(id: string, size: number, end: () => Promise<void>, signal: AbortSignal | undefined) {
    this.id = id
    this.size = size
    this.#end = end
    this.#signal = signal
    if (signal?.aborted === true) this.#onAbort()
    else signal?.addEventListener('abort', this.#onAbort, { once: true })
  }

  /** Offers it no longer, and lets go of its file, which stays where it is. */
  close(): Promise<void> {
    this.#signal?.removeEventListener('abort', this.#onAbort)
    this.#closing ??= this.#end()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
