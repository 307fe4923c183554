import type { ByteReader, ByteWriter } from 'hearsay-common'
import type { ShardedMapSetOptions } from './api.ts'
import { readFlag, writeFlag } from './protocol/change.ts'
import { MAX_COPIED_BYTES } from './protocol/entry.ts'
import { type EntryClass, isTombstone, readClass, writeClass } from './protocol/label.ts'
import { type Packed, readPacked, writePacked } from './protocol/packed.ts'

/** The rpc method that asks an owner for one page of its shards. */
export const SCAN_METHOD = 'hearsay.map.scan.2'
/** The rpc method with which an operator's node reads or writes a key, without opening the map itself. */
export const KEY_METHOD = 'hearsay.map.key.2'
/** The rpc method with which such a node has a value converted by the map's codec. */
export const CODEC_METHOD = 'hearsay.map.codec'
/** The directions of {@link CODEC_METHOD}. */
export const CONVERSIONS = { toJson: 0, fromInput: 1 } as const
/** The codecs that {@link CODEC_METHOD} tells apart. */
export const CODECS = ['structured', 'json', 'text', 'bytes', 'custom'] as const
/** The longest TTL, which is over 300 years. */
export const MAX_TTL_MS = 1e13

/** The operations on one key. Those that are not methods of a map are described in README.md. */
export const OPERATIONS = {
  get: 0,
  peek: 1,
  use: 2,
  set: 3,
  delete: 4,
  destroy: 5,
  drop: 6,
  invalidate: 7,
  expire: 8,
  renew: 9,
  increment: 10,
  count: 11,
} as const
/** The operations on all keys. */
export const SCANS = { keys: 0, entries: 1, size: 2, clear: 3, backup: 4 } as const
/** The conditions of a write. A higher number is a version. */
export const CONDITIONS = { always: 0, absent: 1, present: 2, notDestroyed: 3 } as const
/** The kinds of `count` operation. The kind is sent in the operation's `condition` field. */
export const COUNTS = { read: 0, add: 1, refund: 2, block: 3, set: 4, reset: 5 } as const

/** The most operations in one request. */
export const MAX_BATCH = 1024

/** An empty response. */
export const NOTHING: Uint8Array = new Uint8Array(0)

/** Prolongs the window of a count that exceeds a limit. */
export interface Penalty {
  readonly limit: number
  /** The window's new length when the count first exceeds the limit. */
  readonly blockMs: number
  /** If above 0, each further request restarts the window, and multiplies its length by this number. */
  readonly factor: number
}

/** One operation on a key. */
export interface Operation {
  /** One of {@link OPERATIONS}. */
  readonly type: number
  readonly condition: number
  readonly ttlMs: number
  /**
   * For a write of a value, the encoded value. For `increment` and `count`, the amount. For `renew`, a threshold in
   * milliseconds: the key is renewed only if its remaining TTL is lower.
   */
  readonly argument?: Packed | number | undefined
  /** For `set`, the class of the entry. Default: `own`. For a deletion, `cleared` if it is a part of a `clear()`. */
  readonly class?: EntryClass | undefined
  /** For `set` of a session: its generation. By default, the owner keeps the current one, or starts one after a logout. */
  readonly generation?: number | undefined
  /** For `set` and `destroy`: the generation that the current session must have. */
  readonly ifGeneration?: number | undefined
  /**
   * For `set` and `renew`: whether the client has sent its session cookie back, so that a full map evicts the session
   * last. With this flag, `renew` only marks the session as used, and leaves the TTL unchanged.
   */
  readonly isUsed?: boolean | undefined
  /**
   * For `set` of a session that may be missing without a logout, because it is new or was empty: when it was created or
   * loaded, on the clock that the members share. If the key is missing, this replaces the conditions. The owner then
   * refuses the write only if it has dropped the tombstone of a logout from that time or later.
   */
  readonly liveAt?: number | undefined
  /** For `count`. */
  readonly penalty?: Penalty | undefined
  /**
   * For `count`: two times on the clock that the members share. After `lateAt`, the sender may already have answered
   * the request from its local count. After `deadline`, the owner ignores the operation.
   */
  readonly lateAt?: number | undefined
  readonly deadline?: number | undefined
}

/**
 * The operations of one request: a single read, or a list that starts with a write. An empty list announces the request
 * with that slot and sequence number.
 */
export interface Batch {
  /**
   * `slot` and `sequence` together identify a request that writes, so that the owner can recognize a retry. Both are 0
   * for a read.
   */
  readonly slot: number
  readonly sequence: number
  readonly operations: readonly Operation[]
  /** Whether an earlier attempt may have run. */
  readonly isRetry: boolean
}

/** The request for each type of read. */
const READS: readonly Batch[] = [OPERATIONS.get, OPERATIONS.peek, OPERATIONS.use].map((type) => ({
  slot: 0,
  sequence: 0,
  operations: [plain(type)],
  isRetry: false,
}))

/** Returns an operation without a condition, a TTL or an argument. */
export function plain(type: number): Operation {
  return { type, condition: CONDITIONS.always, ttlMs: Number.POSITIVE_INFINITY }
}

/** Returns the operation for a method of the map. */
export function operationOf(type: number, options: ShardedMapSetOptions, argument?: Packed | number): Operation {
  const { if: wanted = 'always', ttlMs = Number.POSITIVE_INFINITY } = options
  return { type, condition: typeof wanted === 'number' ? wanted : CONDITIONS[wanted], ttlMs, argument }
}

/** Returns whether an operation changes nothing. */
export function isRead({ type }: Operation): boolean {
  return type <= OPERATIONS.use
}

/** Returns whether an operation is a read that may show a write which is not on all holders yet. */
export function isPeek({ type }: Operation): boolean {
  return type === OPERATIONS.peek || type === OPERATIONS.use
}

/** Returns whether an operation is answered before the backups have it. */
export function isLazy({ type, condition }: Operation): boolean {
  return type === OPERATIONS.invalidate || (type === OPERATIONS.count && condition < COUNTS.set)
}

/** Returns the length of the value that an operation writes, if any. */
export function valueLengthOf({ argument }: Operation): number {
  return typeof argument === 'number' ? 0 : (argument?.length ?? 0)
}

/** Returns the length of all values in a request. */
export function valueBytesOf({ operations }: Batch): number {
  let bytes = 0
  for (const operation of operations) bytes += valueLengthOf(operation)
  return bytes
}

/** The inverse of {@link readBatch}. */
export function writeBatch(into: ByteWriter, { slot, sequence, operations, isRetry }: Batch): void {
  into.integer(sequence)
  if (sequence === 0) return into.integer(operations[0]?.type ?? 0)
  into.integer(slot)
  writeFlag(into, isRetry)
  into.integer(operations.length)
  for (const operation of operations) writeOperation(into, operation)
}

/** @throws {DecodeError} */
export function readBatch(from: ByteReader): Batch {
  const sequence = from.integer('a sequence number')
  if (sequence === 0) return READS[from.integer('a read', 0, OPERATIONS.use)] as Batch
  const slot = from.integer('a slot')
  const isRetry = readFlag(from)
  const count = from.integer('the number of operations', 0, MAX_BATCH)
  const operations = count === 0 ? [] : [readOperation(from)] // `push()` would reserve room for 17
  while (operations.length < count) operations.push(readOperation(from))
  if (operations[0] !== undefined && isRead(operations[0])) from.fail('only a write has a sequence number')
  return { slot, sequence, operations, isRetry }
}

function writeOperation(into: ByteWriter, operation: Operation): void {
  const { type, condition, ttlMs, argument, penalty, lateAt = Infinity, deadline = Infinity } = operation
  into.integer(type)
  into.integer(condition)
  writeTtl(into, ttlMs)
  if (type >= OPERATIONS.renew) into.double((argument as number | undefined) ?? 0)
  else if (argument !== undefined) writePacked(into, argument as Packed)
  if (hasClass(type)) {
    writeClass(into, operation.class ?? 'own')
    writeOptional(into, operation.generation)
    writeOptional(into, operation.ifGeneration)
    writeOptional(into, operation.liveAt)
  }
  if (type === OPERATIONS.set || type === OPERATIONS.renew) writeFlag(into, operation.isUsed === true)
  if (type !== OPERATIONS.count) return
  into.double(lateAt)
  into.double(deadline)
  into.integer(penalty === undefined ? 0 : 1 + penalty.factor)
  if (penalty === undefined) return
  into.double(penalty.limit)
  writeTtl(into, penalty.blockMs)
}

function readOperation(from: ByteReader): Operation {
  const type = from.integer('an operation', 0, OPERATIONS.count)
  const condition = from.integer('a condition', 0, type === OPERATIONS.count ? COUNTS.reset : undefined)
  const ttlMs = readTtl(from)
  const hasValue = type === OPERATIONS.set
  const value = hasValue ? readPacked(from, MAX_COPIED_BYTES) : undefined
  const argument = type >= OPERATIONS.renew ? from.double('an amount') : value
  if (hasClass(type)) {
    const entryClass = readClass(from)
    if (hasValue && (isTombstone(entryClass) || entryClass === 'count')) from.fail('a value cannot have this class')
    const generation = readOptional(from)
    const ifGeneration = readOptional(from)
    const liveAt = readOptional(from)
    const isUsed = hasValue && readFlag(from)
    return { type, condition, ttlMs, argument, class: entryClass, generation, ifGeneration, liveAt, isUsed }
  }
  const isUsed = type === OPERATIONS.renew && readFlag(from)
  const lateAt = type === OPERATIONS.count ? from.double('a time') : undefined
  const deadline = type === OPERATIONS.count ? from.double('a deadline') : undefined
  const factor = type === OPERATIONS.count ? from.integer('a factor', 0, 3) - 1 : -1
  const penalty = factor < 0 ? undefined : { limit: from.double('a limit'), blockMs: readTtl(from), factor }
  return { type, condition, ttlMs, argument, isUsed, penalty, lateAt, deadline }
}

function hasClass(type: number): boolean {
  return type === OPERATIONS.set || type === OPERATIONS.delete || type === OPERATIONS.destroy
}

function writeOptional(into: ByteWriter, number: number | undefined): void {
  writeFlag(into, number !== undefined)
  if (number !== undefined) into.integer(number)
}

function readOptional(from: ByteReader): number | undefined {
  return readFlag(from) ? from.integer('a number') : undefined
}

/** Writes a time that is above 0, or infinite. */
export function writeTtl(into: ByteWriter, ttlMs: number): void {
  into.integer(ttlMs === Number.POSITIVE_INFINITY ? 0 : roundTtl(ttlMs))
}

/**
 * Rounds a TTL up to whole milliseconds, but ignores a tiny excess such as the floating-point error in
 * `now + ttlMs - now`. Rounding that error up would add a whole second to a `Retry-After` header.
 */
export function roundTtl(ttlMs: number): number {
  return Math.max(1, Math.ceil(ttlMs - 0.01))
}

/** @throws {DecodeError} */
export function readTtl(from: ByteReader): number {
  return from.integer('a TTL', 0, MAX_TTL_MS + 1) || Number.POSITIVE_INFINITY
}
