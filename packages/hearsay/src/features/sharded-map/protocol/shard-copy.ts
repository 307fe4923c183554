import { ByteReader, ByteWriter, decodeLatin1, writeLatin1 } from 'hearsay-common'
import { RemovalLog } from './removals.ts'

/** The largest value that a copy holds, in bytes. */
export const MAX_COPIED_BYTES: number = 1024 * 1024
/**
 * The size up to which a shard accepts writes. It is chosen so that two full copies, merged after a partition, still
 * fit in one message.
 */
export const MAX_SHARD_BYTES: number = 7 * 1024 * 1024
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
/** The approximate memory that an entry needs besides its key and value. */
const ENTRY_BYTES = 200
/** The approximate memory that a shard needs besides its entries, once it has at least one value. */
export const INDEX_BYTES = 550
/** The longest key that is accepted from another member, in UTF-16 code units. */
export const MAX_KEY_LENGTH = 1024
/** A version vector keeps this many recent writers, and also every writer of an entry that still exists. */
const RECENT_WRITERS = 8
/** A copy remembers this many gaps in its history: the latest, and the longest others. */
const MAX_GAPS = 8
/** Values up to this size are kept as strings, which need a third of the memory of a small `Uint8Array`. */
const MAX_PACKED_BYTES = 2048
/** A value keeps its message's buffer alive only if it fills this much of it. */
const MIN_KEPT_SHARE = 15 / 16
const MAX_TTL_MS = 1e15
/** The copies of an entry are taken to expire within this time of each other. */
const EXPIRY_SKEW_MS = 1000
/** An encoded copy has its removal logs in place of a result with this slot, which no client uses. */
const REMOVALS_SLOT = 0
const REMOVALS = new ByteWriter()
const NO_GAPS: readonly number[] = []
/** The most entries, writers and results that are accepted in a copy or a change from another member. */
const MAX_RECEIVED = { entries: 131_072, writers: 1024, results: 16_384 } as const

/**
 * The eviction classes of entries. A full map never evicts a `kept` entry. A session or a cached value can be evicted:
 * it is `unused` until a client has read it, and then `used`. A limiter's `count` is evicted only for another count.
 */
export const USES = { kept: 0, unused: 1, used: 2, count: 3 } as const
/** Layout 2 on disk has no class for counts. A count is written as an `unused` entry with this idle time, 139 years. */
const COUNT_IDLE_MS = 0x3ff_ffff_ffff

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
 * Returns whether copy `a` is newer than copy `b`, for copies that cannot diverge. The view is compared first, so the
 * order of two owners' writes never depends on their clocks. The writers differ only after `Primary.discard()`.
 */
export function isNewer(a: Stamp, b: Stamp): boolean {
  return (a.view - b.view || a.version - b.version || a.writer - b.writer) > 0
}

/** The encoded value of a key, and the change that wrote it. */
export class Entry implements Dot {
  readonly writer: number
  readonly version: number
  /** When the owner removes the entry, on this member's monotonic clock. */
  readonly expiresAt: number
  /**
   * One of {@link USES}. This field and `usedAt` can differ between the copies of an entry, because reads are not
   * replicated like writes.
   */
  use: number
  /** When the entry was last written or read, on this member's monotonic clock. */
  usedAt: number
  readonly #value: string | Uint8Array | undefined | null

  /**
   * @param value - Undefined for a tombstone, and null for a final one.
   * @param isStable - Whether `value` never changes. It is then not copied, unless it is a small part of its buffer.
   */
  constructor(
    { writer, version }: Dot,
    value: Uint8Array | undefined | null,
    expiresAt: number,
    use: number = USES.kept,
    usedAt = 0,
    isStable = false,
  ) {
    this.use = use
    this.usedAt = usedAt
    this.writer = writer
    this.version = version
    this.expiresAt = expiresAt
    if (value === undefined || value === null) this.#value = value
    else if (value.length <= MAX_PACKED_BYTES) this.#value = decodeLatin1(value)
    else
      this.#value = isStable && value.length > MIN_KEPT_SHARE * value.buffer.byteLength ? value : new Uint8Array(value)
  }

  get isTombstone(): boolean {
    return this.#value === undefined || this.#value === null
  }

  /** Whether this is a session or a cached value. */
  get isEvictable(): boolean {
    return this.use === USES.unused || this.use === USES.used
  }

  /** Whether this is a tombstone that wins against any write on the other side of a partition, as a logout must. */
  get isFinal(): boolean {
    return this.#value === null
  }

  /** Whether this is the tombstone by which a map remembers an import or a `clear()`. It never expires, and is never evicted. */
  get isReceipt(): boolean {
    return this.#value === undefined && this.expiresAt === Infinity
  }

  /** The length of the value, in bytes. */
  get length(): number {
    return this.#value?.length ?? 0
  }

  /** The value, which must not be modified. Undefined for a tombstone. */
  get value(): Uint8Array | undefined {
    const packed = this.#value
    if (typeof packed !== 'string') return packed ?? undefined
    const bytes = new Uint8Array(packed.length)
    writeLatin1(packed, bytes, 0)
    return bytes
  }

  /** Writes the value, without its length. */
  writeValue(into: ByteWriter): void {
    if (typeof this.#value === 'string') into.latin1(this.#value)
    else if (this.#value) into.raw(this.#value)
  }
}

/**
 * The response to a client's latest request in one slot, kept for retries. A slot is a random id that a client uses for
 * one request at a time. A higher sequence number in the slot therefore shows that the client no longer needs the
 * earlier result.
 */
export interface Result {
  readonly slot: number
  readonly sequence: number
  readonly response: Uint8Array
}

/** The highest known sequence number in a client's slot, and for how long it is kept. */
export interface SlotState extends Omit<Result, 'response'> {
  readonly ttlMs: number
}

/** One atomic change of a shard. An undefined entry removes its key. */
export interface Change extends Stamp {
  readonly entries: readonly (readonly [key: string, entry: Entry | undefined])[]
  readonly result: Result | undefined
}

/** Returns whether a change only marks a copy with a view. Such a change is rarely written to the disk. */
export function isMark({ entries, result }: Change): boolean {
  return entries.length === 0 && result === undefined
}

/** Chooses or builds the entry of a key that two copies have changed independently. */
export type Resolve = (ours: Entry, theirs: Entry) => Entry

/**
 * A member's copy of one shard. A version vector records which changes the copy has seen. If the copy has seen the
 * write of a key but lacks the key, the key was deleted (Bieniusa et al., "An optimized conflict-free replicated set",
 * 2012).
 */
export class ShardCopy implements Stamp {
  view = 0
  /** The approximate memory of the entries, in bytes. */
  bytes = 0
  /** The parts of that memory which are in evictable entries, in those that are `unused`, and in counts. */
  evictableBytes = 0
  unusedBytes = 0
  countBytes = 0
  /** The number of entries that have a value. */
  size = 0
  /** No entry expires earlier than this. */
  nextExpiry: number = Number.POSITIVE_INFINITY
  /** The results of the operations that have changed this shard, and that a client may still ask for again. */
  results: Result[] | undefined
  /** The latest keys that were deleted or evicted, or whose TTL was shortened. A key with a tombstone follows when that goes. */
  deletions: RemovalLog | undefined
  /** The latest keys that have expired. */
  expiries: RemovalLog | undefined
  #entries: Map<string, Entry> | undefined
  /**
   * The version vector, as a flat list of pairs: a writer id, and that writer's highest version. The last pair is the
   * latest change, and so identifies the state of the whole copy.
   */
  #vector: number[] = []
  /** The version of the first change, or 0 if there was none. */
  #firstVersion = 0
  /** The highest version of the writers that have been dropped from the vector. */
  #forgottenVersion = 0
  /** A flat list of pairs of versions, between which the copy was on a disk. See {@link addGap}. */
  #gaps: readonly number[] = NO_GAPS

  get writer(): number {
    return this.#vector[this.#vector.length - 2] ?? 0
  }

  /** The version of the latest change, or 0 if there was none. */
  get version(): number {
    return this.#vector[this.#vector.length - 1] ?? 0
  }

  /** Identifies the shard's history: all of its copies agree on it, but a shard that was lost starts with another. */
  get origin(): number {
    return this.#firstVersion
  }

  get tombstones(): number {
    return (this.#entries?.size ?? 0) - this.size
  }

  get entries(): Iterable<[string, Entry]> {
    return this.#entries ?? []
  }

  get(key: string): Entry | undefined {
    return this.#entries?.get(key)
  }

  /** Returns whether this copy has seen a change, and so also all that came before it. */
  covers({ writer, version }: Dot): boolean {
    const at = this.#indexOf(writer)
    return version === 0 || (at >= 0 && (this.#vector[at + 1] as number) >= version)
  }

  /** Returns whether a change with this version can be a part of the copy's history. */
  mayHaveSeen(version: number): boolean {
    const isInGap = this.#gaps.some((from, i, gaps) => i % 2 === 0 && from < version && version < (gaps[i + 1] ?? 0))
    return version <= this.version && !isInGap
  }

  /**
   * Records that the copy has seen no change since its latest one. Call it for a copy from a disk: an operator may have
   * put an older directory back, whose map has continued elsewhere until `now`, on the map's clock.
   */
  addGap(now: number): void {
    const earlier = this.#gaps.at(-2) === this.version ? this.#gaps.slice(0, -2) : this.#gaps
    const lengths = earlier.flatMap((end, i) => (i % 2 === 0 ? [] : [end - (earlier[i - 1] as number)]))
    const kept = lengths.length < MAX_GAPS ? earlier : earlier.toSpliced(2 * lengths.indexOf(Math.min(...lengths)), 2)
    this.#gaps = kept.concat(this.version, now)
  }

  isAt({ writer, version }: Dot): boolean {
    return this.version === version && this.writer === writer
  }

  /** @param keepsResult - False if the client no longer needs the change's result. */
  apply(change: Change, now: number, keepsResult = true): void {
    let replaced: Map<number, Dot> | undefined
    for (const [key, entry] of change.entries) {
      const old = this.get(key)
      if (old !== undefined && old.writer !== change.writer) (replaced ??= new Map()).set(old.writer, old)
      this.#logRemoval(key, old, entry, change, now)
      this.#set(key, entry, old)
    }
    this.view = change.view
    this.#firstVersion ||= change.version
    const { result } = change
    if (keepsResult && result !== undefined && this.results?.push(result) === undefined) this.results = [result]
    if (replaced === undefined && this.#vector.length > 0 && this.writer === change.writer)
      this.#vector[this.#vector.length - 1] = change.version
    else if (change.version > 0) this.#record([...(replaced?.values() ?? []), change]) // an older copy may still have those
  }

  /** Makes a key's entry `used`. Returns whether it was `unused`. */
  markUsed(key: string): boolean {
    const entry = this.get(key)
    if (entry?.use !== USES.unused) return false
    entry.use = USES.used
    this.unusedBytes -= sizeOf(key, entry)
    return true
  }

  /** Returns a clone of this copy with `changes` applied. */
  with(changes: readonly Change[], now: number): ShardCopy {
    const copy = new ShardCopy()
    for (const [key, entry] of this.entries) copy.#set(key, entry)
    copy.#vector = [...this.#vector]
    copy.#firstVersion = this.#firstVersion
    copy.#forgottenVersion = this.#forgottenVersion
    copy.#gaps = this.#gaps
    copy.results = this.results && [...this.results]
    copy.deletions = RemovalLog.union(this.deletions)
    copy.expiries = RemovalLog.union(this.expiries)
    for (const change of changes) copy.apply(change, now)
    return copy
  }

  /** Returns a copy that has the changes of both this one and `other`, and whose latest change is `dot`. */
  merged(other: ShardCopy, dot: Dot, resolve: Resolve): ShardCopy {
    const copy = new ShardCopy()
    for (const [key, ours] of this.entries) {
      const theirs = other.get(key)
      if (theirs === undefined) copy.#set(key, other.#hasRemoved(ours) ? undefined : ours)
      else if (other.covers(ours)) copy.#set(key, theirs)
      else copy.#set(key, this.covers(theirs) ? ours : resolve(ours, theirs))
    }
    for (const [key, theirs] of other.entries)
      if (this.get(key) === undefined && !this.#hasRemoved(theirs)) copy.#set(key, theirs)
    copy.#firstVersion = Math.min(this.#firstVersion || dot.version, other.#firstVersion || dot.version)
    copy.#forgottenVersion = Math.max(this.#forgottenVersion, other.#forgottenVersion)
    copy.deletions = RemovalLog.union(this.deletions, other.deletions)
    copy.expiries = RemovalLog.union(this.expiries, other.expiries)
    copy.#record([...other.#dots(), ...this.#dots(), dot])
    copy.view = Math.max(this.view, other.view)
    copy.results = [...(this.results ?? []), ...(other.results ?? [])]
    return copy
  }

  /** Returns the keys that have expired, and updates {@link nextExpiry}. */
  expired(now: number): string[] {
    const keys: string[] = []
    this.nextExpiry = Number.POSITIVE_INFINITY
    for (const [key, { expiresAt }] of this.entries) {
      if (expiresAt <= now) keys.push(key)
      this.nextExpiry = Math.min(this.nextExpiry, expiresAt)
    }
    return keys
  }

  /** Encodes the copy. Expiry times are written as durations from `now`, so that the members' clocks need not agree. */
  write(into: ByteWriter, now: number): void {
    into.integer(this.view)
    into.integer(this.#firstVersion)
    into.integer(this.#forgottenVersion)
    // The ends of the gaps come first in the vector, as the versions of writers with the highest ids.
    into.integer(this.#gaps.length + this.#vector.length / 2)
    this.#gaps.forEach((version, i) => writeDot(into, { writer: MAX_WRITER - i, version }))
    for (const number of this.#vector) into.integer(number)
    into.integer(this.#entries?.size ?? 0)
    for (const [key, entry] of this.entries) {
      writeDot(into, entry)
      into.text(key)
      writeValue(into, entry, now)
    }
    const results = this.results?.slice(1 - MAX_RECEIVED.results) ?? []
    into.integer(results.length + 1)
    for (const result of results) writeResult(into, result)
    RemovalLog.write(REMOVALS.clear(), this.deletions)
    RemovalLog.write(REMOVALS, this.expiries)
    writeResult(into, { slot: REMOVALS_SLOT, sequence: this.version, response: REMOVALS.toBytes() })
  }

  /** @throws {DecodeError} */
  static read(from: ByteReader, clock: Clock): ShardCopy {
    const copy = new ShardCopy()
    copy.view = from.integer('a view number', 0, clock.maxView)
    copy.#firstVersion = from.integer('a version', 0, clock.maxVersion)
    copy.#forgottenVersion = from.integer('a version', 0, clock.maxVersion)
    for (let left = from.integer('the number of writers', 0, MAX_RECEIVED.writers + 2 * MAX_GAPS); left > 0; left--) {
      const { writer, version } = readDot(from, clock)
      const isGap = left > 1 && copy.#vector.length === 0 && writer === MAX_WRITER - copy.#gaps.length
      if (isGap) copy.#gaps = copy.#gaps.concat(version)
      else if (copy.#indexOf(writer) >= 0) from.fail('a writer is repeated')
      else copy.#vector = copy.#vector.concat(writer, version)
    }
    for (let left = from.integer('the number of entries', 0, MAX_RECEIVED.entries); left > 0; left--) {
      const dot = readDot(from, clock)
      const [key, entry] = readEntry(from, dot, clock)
      copy.#set(key, entry, copy.get(key))
    }
    let logs: ByteReader | undefined
    for (let left = from.integer('the number of results', 0, MAX_RECEIVED.results); left > 0; left--) {
      const result = readResult(from)
      if (result.slot !== REMOVALS_SLOT) (copy.results ??= []).push(result)
      else if (result.sequence === copy.version) logs = new ByteReader(result.response)
    }
    // A copy that version 0.6 has written or changed has forgotten all of its removals.
    if (logs === undefined) (copy.deletions = new RemovalLog()).horizon = copy.version
    else {
      copy.deletions = RemovalLog.read(logs, clock.maxVersion)
      copy.expiries = RemovalLog.read(logs, clock.maxVersion)
    }
    return copy
  }

  /**
   * A client's deletion, which is a change with a result, supersedes all earlier writes of the key. The owner's own removal
   * supersedes only the entry, which an older data directory may have brought back. A count that just ends is not logged.
   */
  #logRemoval(key: string, old: Entry | undefined, entry: Entry | undefined, change: Change, now: number): void {
    const isShortened = entry?.isTombstone === false && entry.expiresAt < (old?.expiresAt ?? 0) - EXPIRY_SKEW_MS
    const isDeleted = entry === undefined && (old === undefined || change.result !== undefined)
    if (isDeleted || (isShortened && old?.isTombstone === false))
      (this.deletions ??= new RemovalLog()).add(key, change.version)
    else if (old !== undefined && (old.isTombstone || (entry === undefined && old.use !== USES.count))) {
      const hasExpired = !old.isTombstone && old.expiresAt <= now + EXPIRY_SKEW_MS
      const log = hasExpired ? (this.expiries ??= new RemovalLog()) : (this.deletions ??= new RemovalLog())
      log.add(key, old.version)
    }
  }

  /**
   * Given another copy's entry that this copy lacks, returns whether this copy has removed the entry, as opposed to
   * never having seen it. The version vector cannot answer that if the entry is as old as the writers that were dropped
   * from the vector. A session or a cached value then counts as removed, because losing one does less harm than undoing
   * a logout.
   */
  #hasRemoved(entry: Entry): boolean {
    if (!entry.isEvictable || this.#indexOf(entry.writer) >= 0) return this.covers(entry)
    return entry.version >= this.#firstVersion && entry.version <= this.#forgottenVersion
  }

  /** @param old - The entry that the key has, if any. */
  #set(key: string, entry: Entry | undefined, old?: Entry): void {
    this.size += Number(entry?.isTombstone === false) - Number(old?.isTombstone === false)
    if (old !== undefined) this.#count(old, -sizeOf(key, old))
    if (entry !== undefined) {
      this.#count(entry, sizeOf(key, entry))
      ;(this.#entries ??= new Map()).set(key, entry)
      this.nextExpiry = Math.min(this.nextExpiry, entry.expiresAt)
    } else if (this.#entries?.delete(key) === true && this.#entries.size === 0) this.#entries = undefined
  }

  #count(entry: Entry, bytes: number): void {
    this.bytes += bytes
    if (entry.isEvictable) this.evictableBytes += bytes
    if (entry.use === USES.unused) this.unusedBytes += bytes
    if (entry.use === USES.count) this.countBytes += bytes
  }

  *#dots(): Generator<Dot> {
    for (let i = 0; i < this.#vector.length; i += 2)
      yield { writer: this.#vector[i] as number, version: this.#vector[i + 1] as number }
  }

  /** Records changes in the version vector: moves their writers to the end, and raises those writers' versions. */
  #record(dots: readonly Dot[]): void {
    const versions = new Map<number, number>()
    for (const { writer, version } of [...this.#dots(), ...dots]) {
      const highest = Math.max(version, versions.get(writer) ?? 0)
      versions.delete(writer)
      versions.set(writer, highest)
    }
    const excess = versions.size - RECENT_WRITERS - dots.length
    const inUse = new Set(excess > 0 ? Array.from(this.entries, ([, entry]) => entry.writer) : [])
    const kept = [...versions].filter(([writer], i) => i >= excess || inUse.has(writer))
    this.#vector = ([] as number[]).concat(...kept.slice(-MAX_RECEIVED.writers)) // without spare capacity
    if (excess <= 0) return
    for (const [writer, version] of versions)
      if (this.#indexOf(writer) < 0) this.#forgottenVersion = Math.max(this.#forgottenVersion, version)
  }

  /** Returns the index of a writer's pair in the version vector, or -2 if the vector lacks that writer. */
  #indexOf(writer: number): number {
    let at = this.#vector.length - 2
    while (at >= 0 && this.#vector[at] !== writer) at -= 2
    return at
  }
}

/**
 * Returns the approximate memory of an entry, in bytes. A tombstone counts as 0, so that a deletion always makes room.
 * The number of tombstones is limited separately.
 */
export function sizeOf(key: string, entry: Pick<Entry, 'isTombstone' | 'length'> | undefined): number {
  return entry === undefined || entry.isTombstone ? 0 : ENTRY_BYTES + key.length + entry.length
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
  into.integer(change.entries.length)
  for (const [key, entry] of change.entries) {
    into.text(key)
    writeValue(into, entry, now)
  }
  into.integer(Number(change.result !== undefined))
  if (change.result !== undefined) writeResult(into, change.result)
}

/** @throws {DecodeError} */
export function readChange(from: ByteReader, clock: Clock): Change {
  const dot = readStamp(from, clock)
  const entries: [string, Entry | undefined][] = []
  for (let left = from.integer('the number of entries', 0, MAX_RECEIVED.entries); left > 0; left--)
    entries.push(readEntry(from, dot, clock))
  const result = from.integer('a flag', 0, 1) === 1 ? readResult(from) : undefined
  return { view: dot.view, writer: dot.writer, version: dot.version, entries, result }
}

/**
 * Encodes an entry as these fields:
 *
 * 1. The kind: 0 for no entry (nothing follows), 1 for a tombstone, 2 for a final tombstone, or else the value's length
 *    plus 3.
 * 2. The TTL plus 1, or 0 if the entry never expires.
 * 3. The entry's `use`.
 * 4. The time since the entry was last used, unless its `use` is `kept`. See {@link COUNT_IDLE_MS}.
 * 5. The value.
 */
function writeValue(into: ByteWriter, entry: Entry | undefined, now: number): void {
  if (entry === undefined) return into.integer(0)
  into.integer(entry.isTombstone ? 1 + Number(entry.isFinal) : 3 + entry.length)
  const ttlMs = entry.expiresAt - now
  into.integer(ttlMs < MAX_TTL_MS ? 1 + Math.max(0, Math.ceil(ttlMs)) : 0)
  into.integer(entry.use === USES.count ? USES.unused : entry.use)
  if (entry.use === USES.count) into.integer(COUNT_IDLE_MS)
  else if (entry.isEvictable) into.integer(Math.max(0, Math.floor(now - entry.usedAt)))
  entry.writeValue(into)
}

function readEntry(from: ByteReader, dot: Dot, clock: Clock): [string, Entry | undefined] {
  const key = readKey(from)
  const entry = readValue(from, dot, clock)
  // Version 0.6.0 stored every Keyv entry as evictable by default. One without a TTL must stay.
  if (entry?.isEvictable === true && entry.expiresAt === Infinity && key.includes('::')) entry.use = USES.kept
  return [key, entry]
}

function readValue(from: ByteReader, dot: Dot, { now, ownsInput }: Clock): Entry | undefined {
  const kind = from.integer('the length of a value', 0, MAX_COPIED_BYTES + 3)
  if (kind === 0) return undefined
  const ttl = from.integer('a TTL')
  const written = from.integer('a use', 0, kind > 2 ? USES.used : USES.kept)
  const idleMs = written === USES.kept ? 0 : from.integer('an idle time')
  const use = idleMs >= COUNT_IDLE_MS ? USES.count : written
  const usedAt = use === USES.kept || use === USES.count ? 0 : now - idleMs
  const value = kind > 2 ? from.raw('a value', kind - 3) : kind === 2 ? null : undefined
  return new Entry(dot, value, ttl === 0 ? Number.POSITIVE_INFINITY : now + ttl - 1, use, usedAt, ownsInput)
}

function writeResult(into: ByteWriter, { slot, sequence, response }: Result): void {
  into.integer(slot)
  into.integer(sequence)
  into.bytes(response)
}

function readResult(from: ByteReader): Result {
  const slot = from.integer('a slot')
  const sequence = from.integer('a sequence number')
  return {
    slot,
    sequence,
    response: from.copy('a result', from.integer('the length of a result', 0, MAX_RESULT_BYTES)),
  }
}
