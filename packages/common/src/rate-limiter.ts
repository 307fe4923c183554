import { BoundedMap } from './bounded-map.ts'
import type { NodeWarning } from './errors.ts'

/** The minimum interval between warnings with the same peer and code. */
const INTERVAL_MS = 60_000
/**
 * Each warning code is reported for at most this many peers per interval. Otherwise, packets from spoofed addresses
 * could flood the log.
 */
const MAX_PEERS_PER_CODE = 64
const MAX_CODES = 256

/**
 * Allows one warning per minute for each combination of code, peer and subject. Also limits how many peers are reported
 * per code.
 */
export class WarningRateLimiter {
  /** When the last warning was emitted for each code and peer. The oldest entries come first. */
  readonly #lastAt = new BoundedMap<string, Map<string, number>>(MAX_CODES)
  readonly #now: () => number

  /** @param now - Returns the time in milliseconds. */
  constructor(now: () => number) {
    this.#now = now
  }

  /** Returns whether the rate limit allows this warning. */
  allows({ code, peer: source = '', subject }: NodeWarning): boolean {
    const peer = subject === undefined ? source : `${subject} ${source}`
    const now = this.#now()
    let peers = this.#lastAt.get(code)
    if (peers === undefined) this.#lastAt.set(code, (peers = new Map()))
    for (const [other, at] of peers) {
      if (Math.abs(now - at) < INTERVAL_MS) break // the clock may have been set back
      peers.delete(other)
    }
    if (peers.has(peer) || peers.size >= MAX_PEERS_PER_CODE) return false
    peers.set(peer, now)
    return true
  }
}

/** A rate limit that allows `burst` events at once, and then one event every `intervalMs`. */
export interface Rate {
  readonly burst: number
  readonly intervalMs: number
}

/**
 * A rate limiter with one token bucket per key. It stores only the time at which each bucket will be full again (the
 * generic cell rate algorithm).
 */
export class RateLimiter<K> {
  readonly #fullAt: BoundedMap<K, number>

  constructor(maxKeys: number) {
    this.#fullAt = new BoundedMap(maxKeys)
  }

  /** Takes a token, and returns whether a token was available. */
  take(key: K, now: number, { burst, intervalMs }: Rate): boolean {
    const fullAt = Math.max(this.#fullAt.get(key) ?? now, now) + intervalMs
    if (fullAt - now > burst * intervalMs) return false
    this.#fullAt.set(key, fullAt)
    return true
  }
}

/** A token bucket that holds up to one second's worth of tokens, and starts full. Its balance may become negative. */
export class TokenBucket {
  readonly perSecond: number
  #tokens: number
  #filledAt = 0

  constructor(perSecond: number) {
    this.perSecond = perSecond
    this.#tokens = perSecond
  }

  /** Returns the bucket's fill level, where 1 means full. `now` is in milliseconds. */
  level(now: number): number {
    this.#tokens = Math.min(this.perSecond, this.#tokens + ((now - this.#filledAt) * this.perSecond) / 1000)
    this.#filledAt = now
    return this.#tokens / this.perSecond
  }

  take(tokens: number, now: number): void {
    this.level(now)
    this.#tokens -= tokens
  }
}
