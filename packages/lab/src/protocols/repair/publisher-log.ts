import type { PeerId } from 'hearsay/core'
import type { LogState } from './messages.ts'

/** An inclusive range of sequence numbers. */
export interface Range {
  readonly first: number
  readonly last: number
}

/**
 * A missing publication is declared lost once it is more than this many sequence numbers behind the newest publication.
 */
export const MAX_AHEAD = 4096

/** Tracks the publications received from one publisher. */
export class PublisherLog {
  readonly origin: number
  /** The key of this log's request timer. */
  readonly id: number
  /** The highest `floor` of any received publication. */
  floor = 1
  /** When the log last received a new publication, in milliseconds. */
  activeAt: number
  /** The peer whose message or digest showed that publications are missing. */
  reportedBy: PeerId | undefined
  /** When publications were last requested, in milliseconds. */
  requestedAt: number = Number.NEGATIVE_INFINITY
  readonly #ahead = new Set<number>()
  /** The log starts after this sequence number. Earlier publications are not expected. */
  readonly #begin: number
  /** The sequence numbers that were received although they precede the log's start (at or below `#begin`). */
  readonly #early = new Set<number>()
  #through: number
  #known: number
  #holeSince = 0

  /** @param through - The log starts after this sequence number. */
  constructor(id: number, origin: number, through: number, now: number) {
    this.id = id
    this.origin = origin
    this.activeAt = now
    this.#through = through
    this.#known = through
    this.#begin = through
  }

  /** All sequence numbers up to this one have arrived or been declared lost. */
  get through(): number {
    return this.#through
  }

  get hasHoles(): boolean {
    return this.#through < this.#known
  }

  /** The time at which the log began to wait for its first missing range, in milliseconds. */
  get holeSince(): number {
    return this.#holeSince
  }

  has(sequence: number): boolean {
    return sequence <= this.#through || this.#ahead.has(sequence)
  }

  /**
   * Accepts a publication that precedes the start of the log, and returns whether it is new. This case occurs when a
   * digest creates the log while the publication is still in flight.
   */
  acceptEarly(sequence: number): boolean {
    if (sequence > this.#begin || this.#early.has(sequence) || this.#early.size >= MAX_AHEAD) return false
    this.#early.add(sequence)
    return true
  }

  /** Records a received publication. */
  add(sequence: number, now: number): void {
    if (sequence <= this.#through) return
    if (sequence === this.#through + 1 && this.#known === this.#through) {
      this.#known = ++this.#through // the common case
      return
    }
    const { hasHoles } = this
    this.#ahead.add(sequence)
    this.#known = Math.max(this.#known, sequence)
    this.#advance(now)
    if (!hasHoles) this.#holeSince = now
  }

  /** Records that the publisher has reached this sequence number. */
  note(sequence: number, now: number): void {
    if (!this.hasHoles) this.#holeSince = now
    this.#known = Math.max(this.#known, sequence)
  }

  /** Returns up to `limit` missing ranges, in order. */
  holes(limit: number): Range[] {
    const present = [...this.#ahead].sort((a, b) => a - b)
    const holes: Range[] = []
    let first = this.#through + 1
    for (const sequence of [...present, this.#known + 1]) {
      if (holes.length < limit && sequence > first) holes.push({ first, last: sequence - 1 })
      first = sequence + 1
    }
    return holes
  }

  /**
   * Gives up on the missing publications whose sequence numbers are less than `before`, and returns their ranges. By
   * default, gives up only on the first missing range.
   */
  skipHoles(now: number, before: number = this.#firstAhead()): Range[] {
    const lost = this.holes(Number.POSITIVE_INFINITY).filter(({ first }) => first < before)
    this.#through = Math.max(this.#through, before - 1)
    for (const sequence of this.#ahead) if (sequence <= this.#through) this.#ahead.delete(sequence)
    this.#holeSince = now
    this.#advance(now)
    return lost.map(({ first, last }) => ({ first, last: Math.min(last, before - 1) }))
  }

  /**
   * The sequence number to skip ahead to, or undefined if no skip is needed. The log skips when a missing publication
   * is more than {@link MAX_AHEAD} behind the newest one.
   */
  get tooFarBehind(): number | undefined {
    const lowest = this.#known - MAX_AHEAD
    return this.#through < lowest ? lowest + 1 : undefined
  }

  /** Returns the log's entry for a digest. */
  state(): LogState {
    let highest = this.#through
    for (const sequence of this.#ahead) highest = Math.max(highest, sequence)
    const { origin, through, floor } = this
    return { origin, through, highest, floor }
  }

  #firstAhead(): number {
    let lowest = this.#known + 1
    for (const sequence of this.#ahead) lowest = Math.min(lowest, sequence)
    return lowest
  }

  #advance(now: number): void {
    while (this.#ahead.delete(this.#through + 1)) {
      this.#through++
      this.#holeSince = now
    }
    this.#known = Math.max(this.#known, this.#through)
  }
}
