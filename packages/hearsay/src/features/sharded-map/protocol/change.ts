import type { ByteReader, ByteWriter } from 'hearsay-common'
import { type Clock, type Entry, readEntry, readKey, writeEntry } from './entry.ts'
import { writePacked } from './packed.ts'

/** The latest time at which a map's clock starts, in microseconds since the Unix epoch. It is in the year 2096. */
export const MAX_TIME_US = 4e15
/**
 * How long the result of a write is kept for retries, unless the client's next request replaces it. Clients stop
 * retrying well before that.
 */
export const RESULT_MS = 600_000
/** The largest response that is kept for a retry, in bytes. */
export const MAX_RESULT_BYTES = 32_768
/** The highest writer id. It has 30 bits, because V8 stores integers of that size without an allocation. */
export const MAX_WRITER: number = (1 << 30) - 1
/** The most entries that are accepted in a copy or a change from another member. */
export const MAX_ENTRIES = 131_072

/**
 * Why a shard changes.
 *
 * - `write`: a client has asked for it.
 * - `clear`: the same, for `clear()`. It counts as a removal even if it lists no key, because another copy may have one.
 * - `cleanup`: it changes no value that a client could read, except by an expiry or an eviction.
 * - `mark`: the owner only marks the copies with its view. Such a change is rarely written to the disk.
 */
const CHANGE_KINDS = ['write', 'clear', 'cleanup', 'mark'] as const

/** Identifies one change: the owner's writer id, and a version that is higher than all that the owner has seen. */
export interface Dot {
  readonly writer: number
  readonly version: number
}

/** Identifies the state of a copy: its latest change, and the number of the view in which an owner last wrote to it. */
export interface Stamp extends Dot {
  readonly view: number
}

/**
 * The response to a client's latest request in one slot, kept for retries. A slot is a random id that a client uses for
 * one request at a time. A higher sequence number in the slot therefore shows that the client no longer needs the
 * earlier result.
 */
export interface Result {
  readonly slot: number
  readonly sequence: number
  /** It has one character per byte. */
  readonly response: string
}

/** The highest known sequence number in a client's slot, and for how long it is kept. */
export interface SlotState extends Omit<Result, 'response'> {
  readonly ttlMs: number
}

/** What a change does to one key. */
export interface KeyChange {
  readonly key: string
  /** Undefined if the change removes the key. */
  readonly entry: Entry | undefined
}

/** One atomic change of a shard. */
export interface Change extends Stamp {
  readonly kind: (typeof CHANGE_KINDS)[number]
  /** No entry has a higher version than the change. */
  readonly entries: readonly KeyChange[]
  readonly result?: Result | undefined
  /** Only in a shard's first change: see `Lineage.startsAfter`. */
  readonly startsAfter?: number | undefined
}

/**
 * Returns whether copy `a` is newer than copy `b`, for copies that cannot diverge. The view is compared first, so the
 * order of two owners' writes never depends on their clocks. The writers differ only after `Primary.discard()`.
 */
export function isNewer(a: Stamp, b: Stamp): boolean {
  return (a.view - b.view || compareDots(a, b)) > 0
}

/** Orders two changes by their versions. */
export function compareDots(a: Dot, b: Dot): number {
  return a.version - b.version || a.writer - b.writer
}

/** The inverse of {@link readDot}. */
export function writeDot(into: ByteWriter, { writer, version }: Dot): void {
  into.integer(writer)
  into.integer(version)
}

/** @throws {DecodeError} */
export function readDot(from: ByteReader, { maxVersion }: Clock): Dot {
  return { writer: from.integer('a writer', 0, MAX_WRITER), version: from.integer('a version', 0, maxVersion) }
}

/** The inverse of {@link readStamp}. */
export function writeStamp(into: ByteWriter, stamp: Stamp): void {
  writeDot(into, stamp)
  into.integer(stamp.view)
}

/** @throws {DecodeError} */
export function readStamp(from: ByteReader, clock: Clock): Stamp {
  const { writer, version } = readDot(from, clock)
  return { view: from.integer('a view number', 0, clock.maxView), writer, version }
}

/** Writes a change, with TTLs that count from `now`. */
export function writeChange(into: ByteWriter, change: Change, now: number): void {
  writeStamp(into, change)
  into.integer(CHANGE_KINDS.indexOf(change.kind))
  into.integer(change.startsAfter ?? 0)
  into.integer(change.entries.length)
  for (const { key, entry } of change.entries) {
    into.text(key)
    writeFlag(into, entry !== undefined)
    if (entry !== undefined) writeEntry(into, entry, change.version, now)
  }
  writeFlag(into, change.result !== undefined)
  if (change.result !== undefined) writeResult(into, change.result)
}

/** @throws {DecodeError} */
export function readChange(from: ByteReader, clock: Clock): Change {
  const { view, writer, version } = readStamp(from, clock)
  const kind = CHANGE_KINDS[from.integer('a kind of change', 0, CHANGE_KINDS.length - 1)] as Change['kind']
  const startsAfter = from.integer('a view number', 0, clock.maxView)
  const count = from.integer('the number of entries', 0, MAX_ENTRIES)
  const entries = count === 0 ? [] : [readKeyChange(from, version, clock)] // `push()` would reserve room for 17
  while (entries.length < count) entries.push(readKeyChange(from, version, clock))
  const result = readFlag(from) ? readResult(from) : undefined
  return { view, writer, version, kind, entries, result, startsAfter }
}

function readKeyChange(from: ByteReader, maxVersion: number, clock: Clock): KeyChange {
  return { key: readKey(from), entry: readFlag(from) ? readEntry(from, maxVersion, clock) : undefined }
}

/** The inverse of {@link readResult}. */
export function writeResult(into: ByteWriter, { slot, sequence, response }: Result): void {
  into.integer(slot)
  into.integer(sequence)
  writePacked(into, response)
}

/** @throws {DecodeError} */
export function readResult(from: ByteReader): Result {
  const slot = from.integer('a slot')
  const sequence = from.integer('a sequence number')
  const response = from.latin1('a result', from.integer('the length of a result', 0, MAX_RESULT_BYTES))
  return { slot, sequence, response }
}

/** The inverse of {@link readFlag}. */
export function writeFlag(into: ByteWriter, flag: boolean): void {
  into.byte(flag ? 1 : 0)
}

/** @throws {DecodeError} */
export function readFlag(from: ByteReader): boolean {
  return from.integer('a flag', 0, 1) === 1
}
