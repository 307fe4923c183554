import { COUNTS, MAX_TTL_MS, type Operation } from './wire.ts'

/** `maxBytes` allows one count outside of the map for this many bytes. */
const BYTES_PER_COUNT = 4096
const MIN_COUNTS = 1024

/** A client's requests in its current window. */
export interface Count {
  readonly value: number
  /** The end of the window, on this member's monotonic clock. */
  readonly expiresAt: number
}

/** Returns a count after a `count` operation. The owner and a member that counts locally both use this. */
export function applyCount(count: Count | undefined, operation: Operation, now: number): Count | undefined {
  const { condition: kind, ttlMs, penalty } = operation
  const amount = (operation.argument as number | undefined) ?? 0
  if (kind === COUNTS.read) return count
  if (kind === COUNTS.reset) return undefined
  if (kind === COUNTS.set) return { value: amount, expiresAt: now + ttlMs }
  if (kind === COUNTS.refund) return count && { value: Math.max(0, count.value + amount), expiresAt: count.expiresAt }
  const before = count?.value ?? 0
  const value = before + amount
  if (penalty === undefined || !(value > penalty.limit) || (penalty.factor === 0 && before > penalty.limit))
    return { value, expiresAt: count?.expiresAt ?? now + ttlMs }
  const multiple = penalty.factor > 1 ? penalty.factor ** (value - penalty.limit - 1) : 1
  return { value, expiresAt: now + Math.min(penalty.blockMs * multiple, MAX_TTL_MS) }
}

/** The most recently used counts, in two generations. */
export class RecentCounts {
  readonly #maxBytes: () => number
  #young = new Map<string, Count>()
  #old = new Map<string, Count>()

  constructor(maxBytes: () => number) {
    this.#maxBytes = maxBytes
  }

  get capacity(): number {
    return Math.max(MIN_COUNTS, this.#maxBytes() / BYTES_PER_COUNT)
  }

  /** Returns a count whose window has not ended. */
  get(key: string, now: number): Count | undefined {
    const count = this.#young.get(key) ?? this.#old.get(key)
    return count !== undefined && count.expiresAt > now ? count : undefined
  }

  set(key: string, count: Count | undefined): void {
    if (count === undefined) for (const generation of [this.#young, this.#old]) generation.delete(key)
    else if (this.#young.set(key, count).size > this.capacity / 2) {
      this.#old = this.#young
      this.#young = new Map()
    }
  }
}
