import type { NodeWarning } from '../base/errors.ts'

/** The minimum interval between warnings with the same peer and code. */
const INTERVAL_MS = 60_000
/** Bounds memory use during a flood from spoofed addresses. */
const MAX_ENTRIES = 1024

/** Allows one warning a minute per peer and code. */
export class WarningRateLimiter {
  readonly #lastAt = new Map<string, number>()
  readonly #now: () => number

  /** @param now - Returns the time in milliseconds. */
  constructor(now: () => number) {
    this.#now = now
  }

  /** Returns whether to emit the warning. If `peer` is a host, all its ports share one limit. */
  allows({ code, peer = '' }: NodeWarning): boolean {
    const key = `${code} ${peer}`
    const now = this.#now()
    const last = this.#lastAt.get(key)
    if (last !== undefined && now - last < INTERVAL_MS) return false
    if (this.#lastAt.size >= MAX_ENTRIES) this.#lastAt.clear()
    this.#lastAt.set(key, now)
    return true
  }
}
