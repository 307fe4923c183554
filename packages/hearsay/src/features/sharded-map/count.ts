import { ByteReader } from 'hearsay-common'
import { writerFor } from '../ring/index.ts'
import { COUNTS, MAX_TTL_MS, type Operation, readTtl, roundTtl, writeTtl } from './wire.ts'

/** `maxBytes` allows one count outside of the map for this many bytes. */
const BYTES_PER_COUNT = 4096
const MIN_COUNTS = 1024

/** A client's requests in its current window. */
export interface Count {
  readonly value: number
  /** The end of the window, on this member's monotonic clock. */
  readonly expiresAt: number
  /** Whether a penalty or a ban has set the end. */
  readonly isBlocked: boolean
}

/** A {@link Count} with the time until its window ends. */
export interface Sum extends Omit<Count, 'expiresAt'> {
  readonly ttlMs: number
}

/**
 * Returns a count after a `count` operation. The owner and a member that counts locally both use this.
 * @param leftMs - For a late operation: what is left of the window in which the requests were answered.
 */
export function applyCount(
  count: Count | undefined,
  operation: Operation,
  now: number,
  leftMs: number = Infinity,
): Count | undefined {
  const { condition: kind, ttlMs, penalty } = operation
  const amount = (operation.argument as number | undefined) ?? 0
  if (kind === COUNTS.read) return count
  if (kind === COUNTS.reset) return undefined
  if (kind === COUNTS.refund) return count && { ...count, value: Math.max(0, count.value + amount) }
  if (kind === COUNTS.block) {
    const expiresAt = Math.max(count?.isBlocked === true ? count.expiresAt : 0, now + Math.min(ttlMs, leftMs))
    return { value: Math.max(count?.value ?? 0, amount), expiresAt, isBlocked: true }
  }
  const value = kind === COUNTS.set ? amount : (count?.value ?? 0) + amount
  const isOver = penalty !== undefined && value > penalty.limit
  if (kind === COUNTS.set) return { value, expiresAt: now + ttlMs, isBlocked: isOver }
  const isBlocked = count?.isBlocked === true && amount >= 0
  if (isOver && (penalty.factor > 0 || !isBlocked)) {
    const multiple = penalty.factor > 1 ? penalty.factor ** (value - penalty.limit - 1) : 1
    return { value, expiresAt: now + Math.min(penalty.blockMs * multiple, MAX_TTL_MS), isBlocked: true }
  }
  const expiresAt = count?.expiresAt ?? now + ttlMs
  // A window starts with its first request, which may be a late one.
  const startsEarlier = !isBlocked && expiresAt <= now + ttlMs
  return { value, expiresAt: startsEarlier ? Math.min(expiresAt, now + leftMs) : expiresAt, isBlocked }
}

/** Returns a count as it is reported at a time. */
export function sumOf({ value, expiresAt, isBlocked }: Count, now: number): Sum {
  return { value, ttlMs: roundTtl(expiresAt - now), isBlocked }
}

/** Returns the response to `increment` or `count`. It is empty without a count, and has one byte after a missed deadline. */
export function encodeSum({ value, expiresAt, isBlocked }: Count, now: number): Uint8Array {
  const writer = writerFor()
  writer.double(value)
  writeTtl(writer, expiresAt - now)
  writer.byte(Number(isBlocked))
  return writer.toBytes()
}

/** @throws {DecodeError} */
export function readSum(response: Uint8Array): Sum | undefined {
  if (response.length === 0) return undefined
  const reader = new ByteReader(response)
  return { value: reader.double('a sum'), ttlMs: readTtl(reader), isBlocked: reader.byte('a flag') === 1 }
}

/** The most recently used counts, in two generations. */
export class RecentCounts<C extends Pick<Count, 'expiresAt'> = Count> {
  readonly #maxBytes: () => number
  #young = new Map<string, C>()
  #old = new Map<string, C>()

  constructor(maxBytes: () => number) {
    this.#maxBytes = maxBytes
  }

  get capacity(): number {
    return Math.max(MIN_COUNTS, this.#maxBytes() / BYTES_PER_COUNT)
  }

  /** Returns a count whose window has not ended. */
  get(key: string, now: number): C | undefined {
    const count = this.#young.get(key) ?? this.#old.get(key)
    return count !== undefined && count.expiresAt > now ? count : undefined
  }

  set(key: string, count: C | undefined): void {
    if (count === undefined) for (const generation of [this.#young, this.#old]) generation.delete(key)
    else if (this.#young.set(key, count).size > this.capacity / 2) {
      this.#old = this.#young
      this.#young = new Map()
    }
  }
}
