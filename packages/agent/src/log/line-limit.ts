import { RecentMap } from '../../../hearsay/src/base/recent-map.ts'

/** So many lines of one kind are written in this time, ms. Our choice: what happens more often says no more. */
const MAX_LINES = 20
const WINDOW_MS = 10_000
/** Kinds that are remembered. */
const MAX_KINDS = 4096

interface Window {
  readonly since: number
  lines: number
}

/** Keeps a flood of like lines out of a log: every first one is written. */
export class LineLimit {
  readonly #windows = new RecentMap<string, Window>(MAX_KINDS)
  readonly #now: () => number

  /** @param now the time, ms */
  constructor(now: () => number = () => performance.now()) {
    this.#now = now
  }

  /**
   * Whether a line is to be written.
   * @returns how many of its kind were left out since the last one that was written; undefined if it is left out too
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
