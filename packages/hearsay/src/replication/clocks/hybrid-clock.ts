import { integers, numbers, resolveOptions } from 'hearsay-common'
import { compareTimestamps, MAX_CLOCK_MS, MAX_LOGICAL, type HybridTimestamp } from './timestamp.ts'

/** Options for a {@link HybridClock}. */
export interface HybridClockOptions {
  /** A uint32 that uniquely identifies this clock. It is either assigned or random. */
  readonly node: number
  /**
   * How far a remote timestamp may be ahead of the local wall clock, in milliseconds. Default: 60,000, which is well
   * above the normal skew between synchronized clocks.
   */
  readonly maxAheadMs: number
}

/**
 * A hybrid logical clock (Kulkarni, Demirbas, Madappa, Avva, Leone, "Logical Physical Clocks", OPODIS 2014). Its
 * timestamps stay close to wall-clock time and respect causality. They keep increasing even if the wall clock moves
 * backward by up to `maxAheadMs`. If the wall clock moves back further, the timestamps move back with it.
 */
export class HybridClock {
  readonly #options: HybridClockOptions
  readonly #wallMs: () => number
  #last: HybridTimestamp

  /**
   * @param wallMs - Returns the wall-clock time in milliseconds since the Unix epoch.
   * @throws {HearsayError} `ERR_BAD_OPTION`
   */
  constructor(wallMs: () => number, options: Pick<HybridClockOptions, 'node'> & Partial<HybridClockOptions>) {
    this.#options = resolveOptions<HybridClockOptions>('HybridClock', options, {
      node: [0, integers(0, 0xffffffff)],
      maxAheadMs: [60_000, numbers(0, Number.MAX_SAFE_INTEGER)],
    })
    this.#wallMs = wallMs
    this.#last = { wallMs: 0, logical: 0, node: this.#options.node }
  }

  /** The wall-clock time in milliseconds since the Unix epoch. It may move backward. */
  get wallMs(): number {
    return this.#now()
  }

  /** The highest remote timestamp that is currently plausible, in milliseconds since the Unix epoch. */
  get maxTimestampMs(): number {
    return this.#now() + this.#options.maxAheadMs
  }

  /**
   * Returns a timestamp that is later than both `seen` and this clock's previous timestamp. The previous timestamp is
   * ignored if it is more than `maxAheadMs` in the future. This lets the clock recover after a wrong wall clock is
   * corrected.
   */
  next(seen?: HybridTimestamp): HybridTimestamp {
    const wallMs = Math.min(this.#now(), MAX_CLOCK_MS)
    const { node, maxAheadMs } = this.#options
    const isPlausible = (stamp: HybridTimestamp): boolean => stamp.wallMs - wallMs <= maxAheadMs
    const own = isPlausible(this.#last) ? this.#last : undefined
    const last = seen !== undefined && (own === undefined || compareTimestamps(seen, own) > 0) ? seen : own
    const stamp = last === undefined || wallMs > last.wallMs ? { wallMs, logical: 0, node } : successor(last, node)
    if (isPlausible(stamp)) this.#last = stamp
    return stamp
  }

  /** Returns the wall-clock time. A time before 1970 counts as 0, because timestamps are unsigned. */
  #now(): number {
    return Math.max(0, Math.floor(this.#wallMs()))
  }
}

/** Increments the logical counter, carrying into the next millisecond on overflow. */
function successor({ wallMs, logical }: HybridTimestamp, node: number): HybridTimestamp {
  return logical < MAX_LOGICAL ? { wallMs, logical: logical + 1, node } : { wallMs: wallMs + 1, logical: 0, node }
}
