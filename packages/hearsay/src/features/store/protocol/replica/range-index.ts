import { hashText } from 'hearsay-common'
import { invariant } from '../../../../core/invariant.ts'
import { FIRST_KEY, isBelow, type KeyRange } from './keys.ts'
import { type EncodedRecord, hasValue } from './record.ts'
import { SortedKeys } from './sorted-keys.ts'

/** Summarizes a set of records. Equal sets have equal fingerprints. */
export interface Fingerprint {
  readonly count: number
  /** The sum of the record ids, modulo 2^52. */
  readonly sum: number
}

const SUM_MODULUS = 0x10000000000000

/** A fingerprint that is updated as records come and go. */
export class Totals implements Fingerprint {
  count = 0
  sum = 0
  /** The number of records that have a value. */
  live = 0

  add(record: EncodedRecord): void {
    this.count++
    this.sum = addIds(this.sum, record.id)
    if (hasValue(record)) this.live++
  }

  remove(record: EncodedRecord): void {
    this.count--
    this.sum = addIds(this.sum, SUM_MODULUS - record.id)
    if (hasValue(record)) this.live--
  }

  include({ count, sum, live }: Totals): void {
    this.count += count
    this.sum = addIds(this.sum, sum)
    this.live += live
  }

  equals({ count, sum, live }: Totals): boolean {
    return count === this.count && sum === this.sum && live === this.live
  }
}

function addIds(a: number, b: number): number {
  return a + b >= SUM_MODULUS ? a + b - SUM_MODULUS : a + b
}

/** The totals for a group of consecutive keys. */
class Segment extends Totals {
  readonly from: string
  /** No record in this segment expires or is purged before this time. */
  deadline = Number.POSITIVE_INFINITY
  /** Whether the segment may need splitting, because it may contain a boundary record. */
  needsSplit = false

  constructor(from: string) {
    super()
    this.from = from
  }
}

/** The dependencies of a {@link RangeIndex}. */
export interface RangeIndexHost {
  /** Yields the intact records in a range, in key order. */
  scan(range: KeyRange): Iterable<EncodedRecord>
  deadlineOf(record: EncodedRecord): number
}

/** One key in 32 starts a segment. */
const BOUNDARY_BITS = 5
/** A record larger than this starts a new segment, so that no segment holds many large records. */
const LARGE_RECORD_BYTES = 16_384
/**
 * Splitting a segment is postponed until the segment is queried or exceeds this many records. One scan can then do
 * several splits.
 */
const SPLIT_RECORDS = 128
/**
 * A segment is always split when it reaches this many records. Otherwise, an attacker could make a segment arbitrarily
 * large by choosing keys that never hash to a segment boundary.
 */
const MAX_SEGMENT_RECORDS = 512

/**
 * An index that computes the fingerprint of any key range, and finds expiring records. It uses about 5 bytes of memory
 * per key. The keys are divided into segments of about 32 keys, and the index keeps totals for each segment. If a range
 * covers only part of a segment, the index scans the storage. Such scans are rare, because all replicas derive the same
 * segment boundaries from key hashes.
 *
 * The index is not persisted. It is built by {@link load}, in steps, while the store is already in use.
 */
export class RangeIndex {
  readonly #host: RangeIndexHost
  #segments = [new Segment(FIRST_KEY)]
  /** The start of each segment but the first. */
  readonly #bounds = new SortedKeys()
  /** The first key that has not been indexed yet. Empty once all keys are indexed. */
  #loadedTo = FIRST_KEY
  /** No key in the index sorts after this key. */
  #lastKey = ''
  #deadline = Number.POSITIVE_INFINITY
  readonly #oversized = new Set<Segment>()

  constructor(host: RangeIndexHost) {
    this.#host = host
  }

  get isLoaded(): boolean {
    return this.#loadedTo === ''
  }

  /** Returns true if `key` is known to sort after all stored keys. */
  isPastEnd(key: string): boolean {
    return key > this.#lastKey && this.isLoaded
  }

  /** Indexes the next records, and calls `visit` for each one. Stops after reading about `budget` bytes. */
  load(budget: number, visit: (record: EncodedRecord) => void): void {
    let left = budget
    for (const record of this.#host.scan({ from: this.#loadedTo, to: '' })) {
      if (left <= 0) {
        this.#loadedTo = record.key
        return
      }
      left -= record.bytes.length + 128
      this.#appendLast(record)
      visit(record)
    }
    this.#loadedTo = ''
  }

  /**
   * Applies one change to the index. Call {@link finishUpdates} once the whole batch of changes has been written to the
   * storage.
   */
  update(key: string, before: EncodedRecord | undefined, after: EncodedRecord | undefined): void {
    if (!isBelow(key, this.#loadedTo)) return
    if (key > this.#lastKey && after !== undefined) return this.#appendLast(after)
    const index = this.#indexOf(key)
    const segment = this.#segments[index] as Segment
    if (before !== undefined) segment.remove(before)
    if (after === undefined) {
      if (segment.from === key && index > 0) this.#mergeWithPrevious(index)
      return
    }
    this.#add(segment, after)
    if (segment.from !== key && (before === undefined ? isBoundary(after) : isLarge(after))) segment.needsSplit = true
    const maxRecords = isLarge(after) ? 0 : SPLIT_RECORDS
    if (segment.count > (segment.needsSplit ? maxRecords : MAX_SEGMENT_RECORDS)) this.#oversized.add(segment)
  }

  /** Splits the segments that have grown too large. */
  finishUpdates(): void {
    if (this.#oversized.size === 0) return
    for (const { from } of this.#oversized) this.refresh(from)
    this.#oversized.clear()
  }

  /** Rereads the storage to recompute the segment that contains `key`. */
  refresh(key: string): void {
    if (isBelow(key, this.#loadedTo)) this.#rebuild(this.#indexOf(key))
  }

  /** Returns the totals of the records in a range. The index must be loaded. */
  totalsOf({ from, to }: KeyRange): Totals {
    const totals = new Totals()
    if (to !== '') this.#splitAt(to)
    const first = this.#splitAt(from)
    const last = to === '' ? this.#segments.length - 1 : this.#indexOf(to)
    for (let index = first; index <= last; index++) {
      const segment = this.#segments[index] as Segment
      const isInner = index > first && index < last
      if (isInner || (segment.from >= from && this.#endsWithin(index, to))) totals.include(segment)
      else if (isBelow(segment.from, to))
        for (const record of this.#host.scan(this.#clip(index, { from, to }))) totals.add(record)
    }
    return totals
  }

  /**
   * Divides a range at segment boundaries into at most `parts` ranges. A range that contains no boundary is returned
   * whole.
   */
  divide({ from, to }: KeyRange, parts: number): KeyRange[] {
    const first = this.#splitAt(from)
    let last = to === '' ? this.#segments.length - 1 : this.#indexOf(to)
    if (this.#segments[last]?.from === to) last--
    const step = Math.ceil((last - first + 1) / parts)
    const bounds = [from]
    for (let index = first + step; index <= last; index += step) bounds.push((this.#segments[index] as Segment).from)
    return bounds.map((bound, i) => ({ from: bound, to: bounds[i + 1] ?? to }))
  }

  /** Whether a record's deadline may have passed. */
  hasDue(nowMs: number): boolean {
    return this.#deadline <= nowMs
  }

  /** Makes the next {@link visitDue} call check all records. */
  resetDeadlines(): void {
    for (const segment of this.#segments) segment.deadline = 0
    this.#deadline = 0
  }

  /**
   * Calls `visit` for each range that contains an overdue record. Stops after about `budget` records.
   * @param visit - Returns the range's next deadline. The callback must ignore the records that are about to be
   *   replaced.
   */
  visitDue(nowMs: number, budget: number, visit: (range: KeyRange) => number): void {
    let left = budget
    this.#deadline = Number.POSITIVE_INFINITY
    for (let index = 0; index < this.#segments.length; index++) {
      const segment = this.#segments[index] as Segment
      if (segment.deadline <= nowMs && left > 0) {
        left -= segment.count + 1
        segment.deadline = visit(this.#rangeOf(index))
      }
      this.#deadline = Math.min(this.#deadline, segment.deadline)
    }
  }

  /** Compares each segment with its part of `records`, which are all stored records. Returns their totals. */
  checkInvariants(records: readonly EncodedRecord[]): Totals {
    const all = new Totals()
    const parts = this.#segments.map(() => new Totals())
    for (const record of records) {
      const index = this.#indexOf(record.key)
      const deadline = Math.max(this.#deadline, (this.#segments[index] as Segment).deadline)
      invariant(!hasValue(record) || deadline <= this.#host.deadlineOf(record), 'the index knows when a value expires')
      invariant(!this.isPastEnd(record.key), 'every stored record can be read')
      parts[index]?.add(record)
      all.add(record)
    }
    const isEqual = this.#segments.every((segment, index) => segment.equals(parts[index] as Totals))
    invariant(isEqual, "each range's fingerprint matches its stored records")
    return all
  }

  /** Returns the index of the segment that contains a key. */
  #indexOf(key: string): number {
    return this.#bounds.floor(key) + 1
  }

  /**
   * Returns the index of the segment that contains `key`. If the segment is due to be split, this method splits it
   * first.
   */
  #splitAt(key: string): number {
    const index = this.#indexOf(key)
    if (!(this.#segments[index] as Segment).needsSplit) return index
    this.#rebuild(index)
    return this.#indexOf(key)
  }

  #rangeOf(index: number): KeyRange {
    return { from: (this.#segments[index] as Segment).from, to: this.#segments[index + 1]?.from ?? this.#loadedTo }
  }

  #endsWithin(index: number, to: string): boolean {
    const end = this.#rangeOf(index).to
    return to === '' || (end !== '' && end <= to)
  }

  #clip(index: number, range: KeyRange): KeyRange {
    const { from, to } = this.#rangeOf(index)
    return { from: from > range.from ? from : range.from, to: this.#endsWithin(index, range.to) ? to : range.to }
  }

  #rebuild(index: number): void {
    const range = this.#rangeOf(index)
    const segments = [new Segment(range.from)]
    for (const record of this.#host.scan(range)) this.#append(segments, record)
    for (let i = 1; i < segments.length; i++) this.#bounds.insert(index + i - 1, (segments[i] as Segment).from)
    if (segments.length < 1000) this.#segments.splice(index, 1, ...segments)
    else this.#segments = [...this.#segments.slice(0, index), ...segments, ...this.#segments.slice(index + 1)]
  }

  /** Adds a record whose key is higher than all keys in the index. */
  #appendLast(record: EncodedRecord): void {
    const { length } = this.#segments
    this.#lastKey = record.key
    this.#append(this.#segments, record)
    if (this.#segments.length > length) this.#bounds.insert(length - 1, record.key)
  }

  /** Adds a record whose key is higher than all keys in `segments`. */
  #append(segments: Segment[], record: EncodedRecord): void {
    let segment = segments[segments.length - 1] as Segment
    if (segment.from !== record.key && (segment.count >= MAX_SEGMENT_RECORDS / 2 || isBoundary(record)))
      segments.push((segment = new Segment(record.key)))
    this.#add(segment, record)
  }

  #add(segment: Segment, record: EncodedRecord): void {
    segment.add(record)
    segment.deadline = Math.min(segment.deadline, this.#host.deadlineOf(record))
    this.#deadline = Math.min(this.#deadline, segment.deadline)
  }

  #mergeWithPrevious(index: number): void {
    const [removed] = this.#segments.splice(index, 1) as [Segment]
    this.#bounds.remove(index - 1)
    const previous = this.#segments[index - 1] as Segment
    previous.include(removed)
    previous.deadline = Math.min(previous.deadline, removed.deadline)
    previous.needsSplit ||= removed.needsSplit
    if (previous.count > MAX_SEGMENT_RECORDS) this.#oversized.add(previous)
  }
}

function isBoundary(record: EncodedRecord): boolean {
  return Math.imul(hashText(record.key), 0x9e3779b1) >>> (32 - BOUNDARY_BITS) === 0 || isLarge(record)
}

function isLarge({ bytes }: EncodedRecord): boolean {
  return bytes.length > LARGE_RECORD_BYTES
}
