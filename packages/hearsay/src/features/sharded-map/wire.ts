import { ByteReader, type ByteWriter, HearsayError, type HearsayErrorCode } from 'hearsay-common'
import { writerFor } from '../ring/index.ts'
import type { ShardedMapSetOptions } from './api.ts'
import type { Reply } from './protocol/requests.ts'
import { join, type Pieces, Rope } from './protocol/rope.ts'
import { readFlag, writeFlag } from './protocol/change.ts'
import { type Entry, MAX_COPIED_BYTES } from './protocol/entry.ts'
import {
  type EntryClass,
  isTombstone,
  type Label,
  readClass,
  readLabel,
  writeClass,
  writeLabel,
} from './protocol/label.ts'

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
/**
 * The statuses of a reply. `retry` means that the request has not run, and `interrupted` that it may have run. The
 * client resends the request in both cases. `superseded` means that the owner has seen a higher sequence number in the
 * request's slot.
 */
export const STATUSES = { served: 0, retry: 1, interrupted: 2, failed: 3, superseded: 4 } as const

/** The most operations in one request. */
export const MAX_BATCH = 1024
/**
 * The error codes with which a single operation can fail. An encoded outcome starts with 0 for success, or else with
 * the error's index in this list plus 1.
 */
const ERRORS: readonly HearsayErrorCode[] = [
  'ERR_BAD_OPTION',
  'ERR_TOO_LARGE',
  'ERR_STORE_FULL',
  'ERR_BUSY',
  'ERR_UNDECODABLE',
  'ERR_NOT_PLAIN',
  'ERR_UNAVAILABLE',
  'ERR_FILE',
]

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
  readonly argument?: Uint8Array | number | undefined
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

/** The reply to a request that this member cannot serve at the moment. */
export const RETRY: Reply = { status: STATUSES.retry, body: NOTHING }
/** The reply to a request whose outcome is unknown. */
export const INTERRUPTED: Reply = { status: STATUSES.interrupted, body: NOTHING }

/** Returns an operation without a condition, a TTL or an argument. */
export function plain(type: number): Operation {
  return { type, condition: CONDITIONS.always, ttlMs: Number.POSITIVE_INFINITY }
}

/** Returns the operation for a method of the map. */
export function operationOf(type: number, options: ShardedMapSetOptions, argument?: Uint8Array | number): Operation {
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

/** Encodes a request. */
export function writeBatch<Writer extends ByteWriter>(writer: Writer, batch: Batch): Writer {
  const { slot, sequence, operations, isRetry } = batch
  writer.integer(sequence)
  if (sequence === 0) writer.integer(operations[0]?.type ?? 0)
  else for (const number of [slot, Number(isRetry), operations.length]) writer.integer(number)
  if (sequence > 0) for (const operation of operations) writeOperation(writer, operation)
  return writer
}

/** @throws {DecodeError} */
export function readBatch(from: ByteReader): Batch {
  const sequence = from.integer('a sequence number')
  if (sequence === 0)
    return { slot: 0, sequence, operations: [plain(from.integer('a read', 0, OPERATIONS.use))], isRetry: false }
  const slot = from.integer('a slot')
  const isRetry = from.integer('a flag', 0, 1) === 1
  const operations: Operation[] = []
  for (let left = from.integer('the number of operations', 0, MAX_BATCH); left > 0; left--)
    operations.push(readOperation(from))
  if (operations[0] !== undefined && isRead(operations[0])) from.fail('only a write has a sequence number')
  return { slot, sequence, operations, isRetry }
}

function writeOperation(into: ByteWriter, operation: Operation): void {
  const { type, condition, ttlMs, argument, penalty, lateAt = Infinity, deadline = Infinity } = operation
  into.integer(type)
  into.integer(condition)
  writeTtl(into, ttlMs)
  if (type >= OPERATIONS.renew) into.double((argument as number | undefined) ?? 0)
  else if (argument !== undefined) into.bytes(argument as Uint8Array)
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
  const value = hasValue ? from.raw('a value', from.integer('a length', 0, MAX_COPIED_BYTES)) : undefined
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

/** The response to a read of a key that has a value. */
export interface ReadResponse {
  readonly value: Uint8Array
  readonly version: number
  readonly ttlMs: number
  readonly label: Label
  readonly uses: number
}

/** The inverse of {@link readResponse}. A large value is the second piece. */
export function encodeResponse(entry: Entry | undefined, now: number): Pieces {
  if (entry === undefined || entry.isTombstone) return NOTHING
  const writer = new Rope()
  writeLabel(writer, entry.label)
  writer.integer(entry.uses)
  writer.integer(entry.version)
  writeTtl(writer, entry.expiresAt - now)
  entry.writeValue(writer)
  return writer.toPieces()
}

/** Returns undefined if the key has no value. @throws {DecodeError} */
export function readResponse(response: Pieces): ReadResponse | undefined {
  const head = response instanceof Uint8Array ? response : (response[0] as Uint8Array)
  if (head.length === 0) return undefined
  const from = new ByteReader(head)
  const label = readLabel(from)
  const uses = from.integer('the number of uses')
  const version = from.integer('a version')
  const ttlMs = readTtl(from)
  const value = head === response ? from.raw('a value', head.length - from.offset) : (response[1] as Uint8Array)
  return { value, version, ttlMs, label, uses }
}

/** Writes the response to one operation, or its error. */
export function writeOutcome(into: ByteWriter, outcome: Uint8Array | Error): void {
  if (outcome instanceof Error) {
    into.byte(1 + Math.max(0, ERRORS.indexOf((outcome as HearsayError).code)))
    return into.text(outcome.message.slice(0, 1000))
  }
  into.byte(0)
  into.bytes(outcome)
}

/** Returns the reply to a request that has failed as a whole. */
export function failure(error: Error): Reply {
  const writer = writerFor()
  writeOutcome(writer, error)
  return { status: STATUSES.failed, body: writer.toBytes() }
}

/**
 * Reads the outcomes of a request's operations. There is at least one. Operations without an outcome have not run.
 * @throws {DecodeError}
 */
export function readOutcomes({ status, body }: Reply, { sequence, operations }: Batch): (Uint8Array | Error)[] {
  if (sequence === 0 && status === STATUSES.served) return [join(body)]
  const from = new ByteReader(join(body))
  const outcomes = []
  do {
    const code = ERRORS[from.integer('an outcome', Number(status === STATUSES.failed), ERRORS.length) - 1]
    outcomes.push(
      code
        ? new HearsayError(code, from.text('a message').slice(0, 1000))
        : from.raw('a response', from.integer('a length')),
    )
  } while (!from.isAtEnd && outcomes.length < operations.length)
  return outcomes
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

/** Reads the response to a conditional write. */
export function isYes(response: Uint8Array): boolean {
  return response[0] === 1
}
