import { SequenceWindow } from 'hearsay-common'

/** Number of messages a source sends before it picks a new source id. */
const IDS_PER_SOURCE = 0x20000

/**
 * Generates message ids that are unique in practice. An id consists of a random 36-bit source id and a 17-bit counter.
 * The ids are consecutive, so that receivers can track them compactly.
 */
export class MessageIds {
  readonly #random: () => number
  #next = 0

  /** @param random - Returns a random uint32. */
  constructor(random: () => number) {
    this.#random = random
  }

  next(): number {
    if (this.#next % IDS_PER_SOURCE === 0) this.#next = (this.#random() * 16 + (this.#random() >>> 28)) * IDS_PER_SOURCE
    return this.#next++
  }
}

/** Returns whether the messages `id` and `other` have the same source, and `id` was sent first. */
export function precedes(id: number, other: number): boolean {
  return id < other && Math.floor(id / IDS_PER_SOURCE) === Math.floor(other / IDS_PER_SOURCE)
}

interface Source {
  readonly numbers: SequenceWindow
  lastSeenAt: number
}

/** The set of {@link MessageIds} received so far, for deduplication. Idle sources are evicted. */
export class ReceivedIds {
  readonly #ttlMs: number
  readonly #maxSources: number
  /** The state of each message source, in approximate order from least to most recently active. */
  readonly #sources = new Map<number, Source>()

  constructor(ttlMs: number, maxSources: number) {
    this.#ttlMs = ttlMs
    this.#maxSources = maxSources
  }

  has(id: number): boolean {
    const source = Math.floor(id / IDS_PER_SOURCE)
    return this.#sources.get(source)?.numbers.has(id - source * IDS_PER_SOURCE) ?? false
  }

  /** Marks an id as received. Returns whether it is new. */
  add(id: number, now: number): boolean {
    const key = Math.floor(id / IDS_PER_SOURCE)
    const count = id - key * IDS_PER_SOURCE
    const source = this.#sources.get(key) ?? this.#addSource(key, now)
    if (now - source.lastSeenAt > this.#ttlMs / 8) this.#refresh(key, source, now)
    return source.numbers.add(count)
  }

  #addSource(key: number, now: number): Source {
    for (const [oldest, { lastSeenAt }] of this.#sources) {
      if (this.#sources.size < this.#maxSources && now - lastSeenAt < this.#ttlMs) break
      this.#sources.delete(oldest)
    }
    const source = { numbers: new SequenceWindow(), lastSeenAt: now }
    this.#sources.set(key, source)
    return source
  }

  #refresh(key: number, source: Source, now: number): void {
    source.lastSeenAt = now
    this.#sources.delete(key)
    this.#sources.set(key, source)
  }
}
