/** Streams and queries that one client may have open at once. */
const MAX_OPEN = 256

/** What the streams of a client need of its connection. */
export interface StreamOutput {
  /** Resolves when the client takes more, or is gone. Never rejects. */
  send(bytes: Uint8Array): Promise<void>
  /** The client was too slow for so many records. */
  onLost(records: number): void
}

/** Items as they come, until the signal ends them. */
type Source<T> = (signal: AbortSignal) => AsyncIterable<T>

/** What a client follows, each by the number of the request that began it. */
export class ClientStreams {
  readonly #output: StreamOutput
  readonly #open = new Map<number, AbortController>()
  /** The request that began to read the log. */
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

  /** @throws Error if the client has too many open */
  assertRoom(): void {
    if (this.#open.size < MAX_OPEN) return
    throw new Error(
      `${MAX_OPEN} streams and queries are open on this connection: stop some, or open another connection`,
    )
  }

  /**
   * Sends a record for each item, at the client's pace. The source is bounded, and loses what the client is too slow for.
   * @param toRecord gives undefined for what the client is not told
   * @param last sent when the source has come to its end by itself
   */
  follow<T>(seq: number, source: Source<T>, toRecord: (item: T) => Uint8Array | undefined, last?: Uint8Array): void {
    this.stop(seq)
    const end = new AbortController()
    this.#open.set(seq, end)
    void this.#forward(source(end.signal), toRecord, end.signal).then((isOver) => {
      if (isOver) this.#open.delete(seq)
      return isOver && last !== undefined ? this.#output.send(last) : undefined
    })
  }

  /** {@link follow} for the log, which a client reads once at a time. */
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

  /** @returns whether the source has come to its end by itself */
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
