/**
 * A TTL cache of received messages. It keeps each id for a fixed time. When the payloads exceed a byte limit, it evicts
 * the oldest payloads.
 */
export class MessageHistory {
  readonly #ttlMs: number
  readonly #maxEntries: number
  readonly #maxBytes: number
  readonly #hops = new Map<number, number>()
  readonly #arrivedAt: { readonly id: number; readonly at: number }[] = []
  #first = 0
  readonly #payloads = new Map<number, Uint8Array>()
  #bytes = 0

  constructor(ttlMs: number, maxEntries: number, maxBytes: number) {
    this.#ttlMs = ttlMs
    this.#maxEntries = maxEntries
    this.#maxBytes = maxBytes
  }

  get size(): number {
    return this.#hops.size
  }

  /** Total size of the cached payloads, in bytes. */
  get bytes(): number {
    return this.#bytes
  }

  has(id: number): boolean {
    return this.#hops.has(id)
  }

  /** Returns the hop count of a message, or `undefined` for an unknown message. */
  hops(id: number): number | undefined {
    return this.#hops.get(id)
  }

  /** Returns the ids whose payload is cached, oldest first. */
  payloadIds(): Iterable<number> {
    return this.#payloads.keys()
  }

  payload(id: number): Uint8Array | undefined {
    return this.#payloads.get(id)
  }

  /**
   * Adds a new message, and evicts entries if a limit is exceeded. A payload larger than the byte limit is not cached.
   */
  add(id: number, hops: number, payload: Uint8Array, now: number): void {
    this.#hops.set(id, hops)
    this.#arrivedAt.push({ id, at: now })
    if (payload.length <= this.#maxBytes) {
      this.#payloads.set(id, copyIfSmallView(payload))
      this.#bytes += payload.length
    }
    this.#evict(now)
  }

  /** Drops a payload that peers will no longer request. The id is kept. */
  dropPayload(id: number): void {
    this.#bytes -= this.#payloads.get(id)?.length ?? 0
    this.#payloads.delete(id)
  }

  #evict(now: number): void {
    for (const id of this.#payloads.keys()) {
      if (this.#bytes <= this.#maxBytes) break
      this.dropPayload(id)
    }
    for (;;) {
      const oldest = this.#arrivedAt[this.#first]
      if (oldest === undefined || (this.#hops.size <= this.#maxEntries && now - oldest.at < this.#ttlMs)) break
      this.#first++
      this.#hops.delete(oldest.id)
      this.dropPayload(oldest.id)
    }
    if (this.#first > this.#arrivedAt.length / 2) {
      this.#arrivedAt.splice(0, this.#first) // compacting at half keeps the amortized cost constant
      this.#first = 0
    }
  }
}

/** Copies the payload if it is a small view into a much larger buffer, so that the buffer can be freed. */
function copyIfSmallView(payload: Uint8Array): Uint8Array {
  return payload.buffer.byteLength > 4 * payload.length ? new Uint8Array(payload) : payload
}
