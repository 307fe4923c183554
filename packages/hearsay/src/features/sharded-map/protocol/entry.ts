import { type ByteReader, type ByteWriter, decodeLatin1 } from 'hearsay-common'
import { isSession, isTombstone, type Label, readLabel, writeLabel } from './label.ts'
import { MAX_PACKED_BYTES, type Packed, readPacked, unpack, writePacked } from './packed.ts'

/** The largest value that a copy holds, in bytes. */
export const MAX_COPIED_BYTES: number = 1024 * 1024
/** The longest key that is accepted from another member, in UTF-16 code units. */
export const MAX_KEY_LENGTH = 1024
/** The highest value of {@link Entry.uses}. Only a ban has it. */
export const MAX_USES = 65_535
/** The approximate memory that a shard needs besides its entries, once it has at least one value. */
export const INDEX_BYTES = 550
/** The approximate memory that an entry needs besides its key and value. */
const ENTRY_BYTES = 200
/** The approximate memory of an import's mark, besides its key. */
const MARK_BYTES = 140
/** A value keeps its message's buffer alive only if it fills this much of it. */
const MIN_KEPT_SHARE = 15 / 16
const MAX_TTL_MS = 1e15

/**
 * The groups of entries whose memory is counted apart, in the order of their eviction. Nothing evicts `kept`. Tombstones
 * have a limit of their own, and count as 0 bytes.
 */
export const SEGMENTS = { empty: 0, unread: 1, cached: 2, counts: 3, sessions: 4, kept: 5, tombstones: 6 } as const
/** One of {@link SEGMENTS}. */
export type Segment = (typeof SEGMENTS)[keyof typeof SEGMENTS]

/**
 * The current time, and the highest version and view number that decoding accepts. These limits rise over time. With
 * fixed limits, a peer could block all later writes by sending the highest allowed version.
 */
export interface Clock {
  /** The time from which TTLs count. */
  readonly now: number
  readonly maxVersion: number
  readonly maxView: number
  /** Whether the input never changes, so that an entry may keep a view of it. */
  readonly ownsInput?: boolean
}

/** The fields of an {@link Entry} besides its value. */
export type EntryFields = Pick<Entry, 'version' | 'expiresAt' | 'label' | 'uses' | 'usedAt'>

/** The encoded value of a key, or the tombstone of one. */
export class Entry {
  /** The version of the change that has written the entry. */
  readonly version: number
  /** When the owner removes the entry, on this member's monotonic clock. */
  readonly expiresAt: number
  readonly label: Label
  /**
   * How often clients have come back for the entry. A session or a cached value counts only to 1, and a limiter's count
   * has its number. This field and `usedAt` can differ between the copies, because reads are not replicated like writes.
   */
  uses: number
  /** When the entry was last written or read, on this member's monotonic clock. */
  usedAt: number
  /** Undefined for a tombstone. */
  readonly packed: Packed | undefined

  /**
   * @param value - Undefined exactly if the label is that of a tombstone.
   * @param isStable - Whether `value` never changes. It is then not copied, unless it is a small part of its buffer.
   */
  constructor(fields: EntryFields, value: Packed | undefined, isStable = false) {
    this.version = fields.version
    this.expiresAt = fields.expiresAt
    this.label = fields.label
    this.uses = fields.uses
    this.usedAt = this.segment === SEGMENTS.kept ? 0 : fields.usedAt // V8 stores 0 without an allocation
    this.packed = typeof value === 'object' ? retained(value, isStable) : value
  }

  get isTombstone(): boolean {
    return this.packed === undefined
  }

  get segment(): Segment {
    switch (this.label.class) {
      case 'own':
      case 'credential':
      case 'guard':
        return SEGMENTS.kept
      case 'session':
        return this.uses === 0 ? SEGMENTS.unread : SEGMENTS.sessions
      case 'cache':
        return this.uses === 0 ? SEGMENTS.unread : SEGMENTS.cached
      case 'emptySession':
        return SEGMENTS.empty
      case 'count':
        return SEGMENTS.counts
      default:
        return SEGMENTS.tombstones
    }
  }

  get isEvictable(): boolean {
    return this.segment < SEGMENTS.kept
  }

  /** Whether a client's read protects the entry from eviction. */
  get tracksReads(): boolean {
    return this.label.class === 'cache' || isSession(this.label.class)
  }

  /** The length of the value, in bytes. */
  get length(): number {
    return this.packed?.length ?? 0
  }

  /** The value, which must not be modified. Undefined for a tombstone. */
  get value(): Uint8Array | undefined {
    return this.packed === undefined ? undefined : unpack(this.packed)
  }

  /** Returns an entry with the same value, and some other fields. */
  with(fields: Partial<EntryFields>): Entry {
    const { version, expiresAt, label, uses, usedAt } = this
    return new Entry({ version, expiresAt, label, uses, usedAt, ...fields }, this.packed, true)
  }

  /** Writes the value, without its length. */
  writeValue(into: ByteWriter): void {
    if (typeof this.packed === 'string') into.latin1(this.packed)
    else if (this.packed) into.raw(this.packed)
  }
}

/** Returns the form in which an entry keeps a value. */
function retained(value: Uint8Array, isStable: boolean): Packed {
  if (value.length <= MAX_PACKED_BYTES) return decodeLatin1(value)
  return isStable && value.length > MIN_KEPT_SHARE * value.buffer.byteLength ? value : new Uint8Array(value)
}

/**
 * Returns the approximate memory of an entry, in bytes. A tombstone counts as 0, so that a deletion always makes room.
 * The number of tombstones is limited separately.
 */
export function sizeOf(key: string, entry: Entry | undefined): number {
  if (entry === undefined || entry.isTombstone) return 0
  const mark = entry.label.imported
  return sizeOfValue(key, entry.length) + (mark === undefined ? 0 : MARK_BYTES + mark.key.length)
}

/** Like {@link sizeOf}, for an entry that has yet to be written. */
export function sizeOfValue(key: string, length: number): number {
  return ENTRY_BYTES + key.length + length
}

/**
 * Returns how much memory a member needs when a shard's entries grow from `bytes` by `growth`. That is `growth`, plus
 * {@link INDEX_BYTES} if the shard was empty.
 */
export function withIndex(bytes: number, growth: number): number {
  return bytes === 0 && growth > 0 ? growth + INDEX_BYTES : growth
}

/** @throws {DecodeError} */
export function readKey(from: ByteReader): string {
  const key = from.text('a key')
  return key.length <= MAX_KEY_LENGTH ? key : from.fail('a key is too long')
}

/**
 * Encodes an entry as these fields. Times are durations from `now`, so that the members' clocks need not agree.
 *
 * 1. The label.
 * 2. By how much the version is below `maxVersion`, which is that of the entry's change or copy.
 * 3. The TTL plus 1, or 0 if the entry never expires.
 * 4. The uses.
 * 5. The time since the last use, or 0 if that does not matter.
 * 6. The length of the value and the value, unless the entry is a tombstone.
 */
export function writeEntry(into: ByteWriter, entry: Entry, maxVersion: number, now: number): void {
  const ttlMs = entry.expiresAt - now
  writeLabel(into, entry.label)
  into.integer(maxVersion - entry.version)
  into.integer(ttlMs < MAX_TTL_MS ? 1 + Math.max(0, Math.ceil(ttlMs)) : 0)
  into.integer(entry.uses)
  into.integer(entry.segment === SEGMENTS.kept ? 0 : Math.max(0, Math.floor(now - entry.usedAt)))
  if (entry.packed !== undefined) writePacked(into, entry.packed)
}

/** @throws {DecodeError} */
export function readEntry(from: ByteReader, maxVersion: number, { now, ownsInput }: Clock): Entry {
  const label = readLabel(from)
  const version = maxVersion - from.integer('a version', 0, maxVersion)
  const ttl = from.integer('a TTL')
  const expiresAt = ttl === 0 ? Number.POSITIVE_INFINITY : now + ttl - 1
  const uses = from.integer('the number of uses', 0, MAX_USES)
  const usedAt = now - from.integer('an idle time')
  const value = isTombstone(label.class) ? undefined : readPacked(from, MAX_COPIED_BYTES)
  return new Entry({ version, expiresAt, label, uses, usedAt }, value, ownsInput)
}
