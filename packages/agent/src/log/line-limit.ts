import { BoundedMap } from 'hearsay-common'

/** At most this many lines of one kind are written per window. More repetitions would add no information. */
const MAX_LINES = 20
const WINDOW_MS = 10_000
/** The maximum number of kinds tracked. */
const MAX_KINDS = 4096

interface Window {
  readonly since: number
  lines: number
}

/** Rate-limits similar log lines. The first line of each kind is always written. */
export class LogLineLimiter {
  readonly #windows = new BoundedMap<string, Window>(MAX_KINDS)
  readonly #now: () => number

  /** @param now - The clock, in milliseconds. */
  constructor(now: () => number = () => performance.now()) {
    this.#now = now
  }

  /**
   * Records a line, and decides whether to write it.
   * @returns Undefined to suppress the line, otherwise the number of similar lines suppressed since the last one
   *   written.
   */
  take(kind: string): number | undefined {
    const now = this.#now()
    const window = this.#windows.get(kind)
    if (window === undefined || now - window.since >= WINDOW_MS) {
      this.#windows.set(kind, { since: now, lines: 1 })
      return Math.max(0, (window?.lines ?? 0) - MAX_LINES)
    }
    window.lines++
    return window.lines > MAX_LINES ? undefined : 0
  }
}
