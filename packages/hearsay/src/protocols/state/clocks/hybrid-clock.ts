import { checkedNumbers } from '../../../base/checked-numbers.ts'
import { compareStamps, MAX_LOGICAL, type Stamp } from './stamp.ts'

/** Somebody's clock is so far ahead that taking its time over would spoil ours. */
export class ClockAheadError extends Error {
  readonly code = 'ERR_CLOCK_AHEAD'
  /** The stamp that was refused; it names the node. */
  readonly stamp: Stamp
  /** Milliseconds from our wall clock to the stamp. */
  readonly aheadMs: number

  constructor(stamp: Stamp, aheadMs: number, maxAheadMs: number) {
    super(`the clock of node ${stamp.node} is ${aheadMs} ms ahead of ours, but at most ${maxAheadMs} ms are taken`)
    this.name = 'ClockAheadError'
    this.stamp = stamp
    this.aheadMs = aheadMs
  }
}

/** What a {@link HybridClock} needs to know. */
export interface HybridClockOptions {
  /** A uint32 that no other clock has: counted, or drawn at random. */
  readonly node: number
  /**
   * How far ahead of our wall clock another's stamp may be, ms. Default 60,000, our choice: clocks that anybody keeps
   * agree within a second, and who is off by more than a minute should hear of it.
   */
  readonly maxAheadMs: number
}

const LIMITS = {
  node: { least: 0, most: 0xffffffff, whole: true },
  maxAheadMs: { least: 0, most: Number.MAX_SAFE_INTEGER },
}

/**
 * A hybrid logical clock (Kulkarni, Demirbas, Madappa, Avva, Leone, "Logical Physical Clocks", OPODIS 2014): its stamps
 * are close to the time of day, yet a cause always has an earlier stamp than its effect, and none is given twice, even if
 * the wall clock goes back.
 */
export class HybridClock {
  readonly #options: HybridClockOptions
  readonly #wallMs: () => number
  #last: Stamp

  /**
   * @param wallMs the time of day, ms since 1970
   * @throws OptionError
   */
  constructor(wallMs: () => number, options: Pick<HybridClockOptions, 'node'> & Partial<HybridClockOptions>) {
    this.#options = checkedNumbers<HybridClockOptions>('HybridClock', { node: 0, maxAheadMs: 60_000 }, LIMITS, options)
    this.#wallMs = wallMs
    this.#last = { wallMs: 0, logical: 0, node: this.#options.node }
  }

  /** The time of day, ms since 1970; it may go back. */
  get wallMs(): number {
    return this.#now()
  }

  /** The latest time that a stamp of others may have now, ms since 1970. */
  get latestMs(): number {
    return this.#now() + this.#options.maxAheadMs
  }

  /** A stamp for an event of this node, later than all that it gave and heard of, and than `seen`. */
  next(seen: Stamp = this.#last): Stamp {
    const wallMs = this.#now()
    const last = compareStamps(seen, this.#last) > 0 ? seen : this.#last
    const { node } = this.#options
    this.#last = wallMs > last.wallMs ? { wallMs, logical: 0, node } : { ...successor(last), node }
    return this.#last
  }

  /** Hears of another's stamp. @throws ClockAheadError, and takes nothing over */
  observe(stamp: Stamp): void {
    const aheadMs = stamp.wallMs - this.#now()
    const { maxAheadMs } = this.#options
    if (aheadMs > maxAheadMs) throw new ClockAheadError(stamp, aheadMs, maxAheadMs)
    if (compareStamps(stamp, this.#last) > 0) this.#last = stamp
  }

  #now(): number {
    return Math.floor(this.#wallMs())
  }
}

/** A full millisecond borrows from the next one. */
function successor({ wallMs, logical }: Stamp): Pick<Stamp, 'wallMs' | 'logical'> {
  return logical < MAX_LOGICAL ? { wallMs, logical: logical + 1 } : { wallMs: wallMs + 1, logical: 0 }
}
