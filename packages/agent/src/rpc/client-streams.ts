/** The maximum number of concurrent streams and queries per client. */
const MAX_OPEN = 256

/** The connection that a client's streams write to. */
export interface StreamOutput {
  /** Resolves when the socket can accept more data, or when it has closed. Never rejects. */
  send(bytes: Uint8Array): Promise<void>
  /** Called with the number of records dropped because the client was too slow. */
  onLost(records: number): void
}

/** Opens a stream of items. The stream ends when the signal aborts. */
type Source<T> = (signal: AbortSignal) => AsyncIterable<T>

/** A client's open streams. The key is the sequence number of the request that opened the stream. */
export class ClientStreams {
  readonly #output: StreamOutput
  readonly #open = new Map<number, AbortController>()
  /** The sequence number of the request that started the log stream. */
  #monitor: number | undefined

  constructor(output: StreamOutput) {
    this.#output = output
  }

  has(seq: number): boolean {
    return this.#open.has(seq)
  }

  get hasMonitor(): boolean {
    return this.#monitor !== undefined && this.has(this.#monitor)
  }

  /** @throws {Error} If the client has too many open streams. */
  assertCapacity(): void {
    if (this.#open.size < MAX_OPEN) return
    throw new Error(
      `${MAX_OPEN} streams and queries are open on this connection: stop some, or open another connection`,
    )
  }

  /**
   * Opens a stream that sends one record for each item of `source`, with backpressure. The source must drop items if
   * the client is too slow.
   * @param toRecord - Returns undefined to skip an item.
   * @param last - The final record. It is sent only if the source ends by itself.
   */
  follow<T>(seq: number, source: Source<T>, toRecord: (item: T) => Uint8Array | undefined, last?: Uint8Array): void {
    this.stop(seq)
    const abort = new AbortController()
    this.#open.set(seq, abort)
    void this.#forward(source(abort.signal), toRecord, abort.signal).then((completed) => {
      if (completed) this.#open.delete(seq)
      return completed && last !== undefined ? this.#output.send(last) : undefined
    })
  }

  /** Like {@link follow}, but for the log stream. A client can have only one log stream. */
  monitor<T>(seq: number, source: Source<T>, toRecord: (item: T) => Uint8Array): void {
    this.follow(seq, source, toRecord)
    this.#monitor = seq
  }

  stop(seq: number): void {
    this.#open.get(seq)?.abort()
    this.#open.delete(seq)
  }

  stopAll(): void {
    for (const seq of [...this.#open.keys()]) this.stop(seq)
  }

  countLost(records: number): void {
    this.#output.onLost(records)
  }

  /** Forwards the items to the client. Returns true after the last item, or false if the signal was aborted. */
  async #forward<T>(
    items: AsyncIterable<T>,
    toRecord: (item: T) => Uint8Array | undefined,
    signal: AbortSignal,
  ): Promise<boolean> {
    for await (const item of items) {
      if (signal.aborted) return false
      const record = toRecord(item)
      if (record !== undefined) await this.#output.send(record)
    }
    return !signal.aborted
  }
}
