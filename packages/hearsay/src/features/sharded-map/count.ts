import type { ByteReader, ByteWriter } from 'hearsay-common'
import { MAX_USES } from './protocol/entry.ts'
import { briefWriter, readerOf } from './protocol/packed.ts'
import { COUNTS, MAX_TTL_MS, type Operation, readTtl, roundTtl, writeTtl } from './wire.ts'

/** A process's local table may hold one count for every this many bytes of `maxBytes`. */
const BYTES_PER_COUNT = 4096
const MIN_COUNTS = 1024
/** When a full table chooses counts to evict, bans and all counts above this value have the same priority. */
const MAX_RANK = 65_536

/** A client's requests in its current window. */
export interface Count {
  readonly value: number
  /** The end of the window, on this member's monotonic clock. */
  readonly expiresAt: number
  /** Whether a penalty or a ban has set `expiresAt`. */
  readonly isBlocked: boolean
}

/** A {@link Count} with the time until its window ends. */
export interface Sum extends Omit<Count, 'expiresAt'> {
  readonly ttlMs: number
}

/**
 * Applies a `count` operation, and returns the new count. Both the key's owner and a member that counts locally use
 * this function.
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
  // A window starts with its first request. If that request is reported late, the window's end moves earlier.
  const startsEarlier = !isBlocked && expiresAt <= now + ttlMs
  return { value, expiresAt: startsEarlier ? Math.min(expiresAt, now + leftMs) : expiresAt, isBlocked }
}

/** Returns the `Entry.uses` of a count, by which a full map evicts the lowest counts first, and bans last. */
export function usesOf({ value, isBlocked }: Omit<Count, 'expiresAt'>): number {
  return isBlocked ? MAX_USES : Math.min(Math.max(0, Math.floor(value)), MAX_USES - 1)
}

/** Converts a count to a {@link Sum}, which has the time that is left in the window at `now`. */
export function sumOf({ value, expiresAt, isBlocked }: Count, now: number): Sum {
  return { value, ttlMs: roundTtl(expiresAt - now), isBlocked }
}

/** Returns the response to `increment`. */
export function encodeSum(
  { value, expiresAt, isBlocked }: Count,
  now: number,
  writer: ByteWriter = briefWriter(),
): string {
  writer.double(value)
  writeTtl(writer, expiresAt - now)
  writer.byte(Number(isBlocked))
  return writer.toLatin1()
}

/** The inverse of {@link encodeSum}. @throws {DecodeError} */
export function decodeSum(response: string): Sum {
  return readSum(readerOf(response))
}

function readSum(reader: ByteReader): Sum {
  return { value: reader.double('a sum'), ttlMs: readTtl(reader), isBlocked: reader.byte('a flag') === 1 }
}

/** The response to `count`. */
export interface Total {
  /** False if the operation's window had ended, or had been reset. */
  readonly isCounted: boolean
  /** The owner's reading of the map's clock. */
  readonly time: number
  readonly sum: Sum | undefined
}

/** The inverse of {@link readTotal}. */
export function encodeTotal(isCounted: boolean, time: number, count: Count | undefined, now: number): string {
  const writer = briefWriter()
  writer.byte(Number(isCounted))
  writer.integer(time)
  return count === undefined ? writer.toLatin1() : encodeSum(count, now, writer)
}

/** @throws {DecodeError} */
export function readTotal(response: string): Total {
  const reader = readerOf(response)
  const isCounted = reader.byte('a flag') === 1
  return { isCounted, time: reader.integer('a time'), sum: reader.isAtEnd ? undefined : readSum(reader) }
}

/**
 * A bounded table of counts. It evicts the lowest counts first, so a flood of new keys does not reset a client that is
 * at its limit.
 */
export class RecentCounts<C extends Count = Count> {
  readonly #maxBytes: () => number
  readonly #counts = new Map<string, C>()

  constructor(maxBytes: () => number) {
    this.#maxBytes = maxBytes
  }

  get capacity(): number {
    return Math.max(MIN_COUNTS, this.#maxBytes() / BYTES_PER_COUNT)
  }

  [Symbol.iterator](): MapIterator<[string, C]> {
    return this.#counts.entries()
  }

  /** Returns a count whose window has not ended. */
  get(key: string, now: number): C | undefined {
    const count = this.#counts.size === 0 ? undefined : this.#counts.get(key)
    return count !== undefined && count.expiresAt > now ? count : undefined
  }

  set(key: string, count: C | undefined, now: number): void {
    const counts = this.#counts
    if (count === undefined) return void (counts.size > 0 && counts.delete(key))
    const { capacity } = this
    if (counts.set(key, count).size <= capacity) return
    for (const [other, { expiresAt }] of counts) if (expiresAt <= now) counts.delete(other)
    for (let below = 2; counts.size > capacity / 2; below *= 2)
      for (const [other, { value, isBlocked }] of counts)
        if (counts.size > capacity / 2 && (below > MAX_RANK || (value < below && !isBlocked))) counts.delete(other)
  }
}
