interface Entry {
  readonly origin: number
  readonly sequence: number
  readonly at: number
  readonly publication: Uint8Array
}

/**
 * Retains encoded publications for retransmission, up to a time limit and a byte limit. The oldest publications are
 * evicted first.
 */
export class RetransmitBuffer {
  readonly #retentionMs: number
  readonly #maxBytes: number
  /** Oldest first. */
  readonly #entries = new Set<Entry>()
  readonly #byOrigin = new Map<number, Set<Entry>>()
  #bytes = 0

  constructor(retentionMs: number, maxBytes: number) {
    this.#retentionMs = retentionMs
    this.#maxBytes = maxBytes
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Retains a copy of a publication. */
  add(origin: number, sequence: number, publication: Uint8Array, now: number): void {
    const entry = { origin, sequence, at: now, publication: publication.slice() }
    this.#entries.add(entry)
    this.#byOrigin.set(origin, (this.#byOrigin.get(origin) ?? new Set()).add(entry))
    this.#bytes += publication.length
    if (this.#bytes > this.#maxBytes) this.expire(now)
  }

  /** Returns the retained publications of one origin, in order from `first` to `last`. */
  between(origin: number, first: number, last: number): Uint8Array[] {
    return [...(this.#byOrigin.get(origin) ?? [])]
      .filter(({ sequence }) => sequence >= first && sequence <= last)
      .sort((a, b) => a.sequence - b.sequence)
      .map(({ publication }) => publication)
  }

  /** Evicts publications that are too old or that exceed the byte limit. */
  expire(now: number): void {
    for (const entry of this.#entries) {
      if (this.#bytes <= this.#maxBytes && now - entry.at < this.#retentionMs) return
      const ofOrigin = this.#byOrigin.get(entry.origin) as Set<Entry>
      ofOrigin.delete(entry)
      if (ofOrigin.size === 0) this.#byOrigin.delete(entry.origin)
      this.#entries.delete(entry)
      this.#bytes -= entry.publication.length
    }
  }
}
