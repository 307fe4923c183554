import { BoundedMap } from './bounded-map.ts'

/** A rate: `burst` events at once, and one more for each `intervalMs`. */
export interface Rate {
  readonly burst: number
  readonly intervalMs: number
}

/** A token bucket per key, each kept as the time at which it is full again (the generic cell rate algorithm). */
export class RateLimiter<K> {
  readonly #fullAt: BoundedMap<K, number>

  constructor(maxKeys: number) {
    this.#fullAt = new BoundedMap(maxKeys)
  }

  /** Takes a token, and returns whether there was one. */
  take(key: K, now: number, { burst, intervalMs }: Rate): boolean {
    const fullAt = Math.max(this.#fullAt.get(key) ?? now, now) + intervalMs
    if (fullAt - now > burst * intervalMs) return false
    this.#fullAt.set(key, fullAt)
    return true
  }
}
