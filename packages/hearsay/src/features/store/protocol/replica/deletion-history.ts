import { type ByteReader, ByteWriter } from 'hearsay-common'
import type { RecordStorage, StorageWrite } from '../../../../core/record-storage.ts'
import type { HybridTimestamp } from '../../../../replication/clocks/timestamp.ts'
import { readChecked, withChecksum } from '../../../../core/record-checksum.ts'
import { METADATA_KEYS } from './keys.ts'
import { latestStamp, type StoreRecord } from './record.ts'
import { includesWrite, type Version } from './version.ts'

/** The maximum number of clocks in a {@link ClockVector}. A full vector takes about 45 KB. */
const MAX_CLOCKS = 4096
/** No writer has this clock id. In the encoded recent entries, its time is the end of a {@link DeletionHistory.hold}. */
const HOLD_CLOCK = Number.MAX_SAFE_INTEGER
/** The minimum time between two holds, so that entries take effect even if backups are merged all the time. */
const HOLD_GAP_MS = 300_000

/**
 * A version vector of bounded size. It maps each writer's clock id to a time in milliseconds. A write is "covered" if
 * it is older than the time stored for its clock.
 */
class ClockVector {
  /** The minimum time for every clock, including clocks without an entry. It rises when entries are evicted. */
  #floor = 0
  readonly #times = new Map<number, number>()

  get isEmpty(): boolean {
    return this.#times.size === 0
  }

  timeOf(clock: number): number {
    return Math.max(this.#floor, this.#times.get(clock) ?? 0)
  }

  /** Advances a clock's entry to `timeMs`. The entry never moves backward. Returns whether the entry has changed. */
  raise(clock: number, timeMs: number): boolean {
    if (timeMs <= this.timeOf(clock)) return false
    this.#times.set(clock, timeMs)
    if (this.#times.size > MAX_CLOCKS) this.#evictOldest()
    return true
  }

  /** Removes a clock's entry, and returns its time, or 0 if there was none. */
  take(clock: number): number {
    const timeMs = this.#times.get(clock) ?? 0
    this.#times.delete(clock)
    return timeMs
  }

  /**
   * Finds the clocks on which this vector is behind `other`, and returns this vector's earliest time for those clocks.
   */
  earliestBehind(other: ClockVector): number {
    let earliest = other.#floor > this.#floor ? this.#floor : Number.MAX_SAFE_INTEGER
    for (const [clock, timeMs] of other.#times)
      if (timeMs > this.timeOf(clock)) earliest = Math.min(earliest, this.timeOf(clock))
    return earliest
  }

  /**
   * Merges `other` into this vector. Skips entries that are no newer than those in `known`. Returns whether this vector
   * changed.
   */
  merge(other: ClockVector, known: ClockVector = this): boolean {
    let hasChanged = other.#floor > Math.max(this.#floor, known.#floor)
    if (hasChanged) this.#floor = other.#floor
    for (const [clock, timeMs] of other.#times)
      if (timeMs > known.timeOf(clock) && this.raise(clock, timeMs)) hasChanged = true
    return hasChanged
  }

  write(into: ByteWriter): void {
    into.integer(this.#floor)
    into.integer(this.#times.size)
    for (const [clock, timeMs] of this.#times) {
      into.integer(clock)
      into.integer(timeMs)
    }
  }

  static read(from: ByteReader): ClockVector {
    const vector = new ClockVector()
    vector.#floor = from.integer('a time')
    for (let left = from.integer('the number of clocks', 0, MAX_CLOCKS); left > 0; left--)
      vector.#times.set(from.integer('a clock id'), from.integer('a time'))
    return vector
  }

  #evictOldest(): void {
    const times = [...this.#times.values()].sort((a, b) => a - b)
    this.#floor = Math.max(this.#floor, times[MAX_CLOCKS / 8] as number)
    for (const [clock, timeMs] of this.#times) if (timeMs <= this.#floor) this.#times.delete(clock)
  }
}

/** A set of entries in the deletion history. See `#settled` and `#recent` in {@link DeletionHistory}. */
interface HistoryPart {
  readonly replaced: ClockVector
  timeMs: number
}

/** The encoded history, as a peer sends it. */
export interface EncodedHistory {
  readonly settled: Uint8Array
  readonly recent: Uint8Array
}

/**
 * Remembers deletions after their tombstones have been purged. The history is replicated, so it survives the
 * replacement of all nodes. See "Deletions" in README.md.
 *
 * The history has one entry per writer's clock. The entry holds the latest write that was replaced or deleted, and
 * covers all earlier writes too. A record that arrives for an unknown key counts as possibly deleted if two conditions
 * hold: an entry covers the record, and a tombstone newer than the record has been purged.
 *
 * A new entry takes effect only after two calls of {@link settle}. Otherwise, a replica that is still fetching the
 * covered writes would reject them as deleted.
 */
export class DeletionHistory {
  readonly #tombstoneMs: number
  /** Strict mode disables the history, because the entries that peers send cannot be verified. */
  readonly #isStrict: boolean
  /** The history entries that are in effect. `timeMs` is 1 ms after the timestamp of the newest purged tombstone. */
  readonly #settled: HistoryPart
  /**
   * The newest history entries, which wait for {@link settle} before they take effect. They form two batches, the older
   * one first. `timeMs` is the time of a batch's earliest overwrite or deletion.
   */
  #recent: readonly [HistoryPart, HistoryPart]
  #heldUntilMs: number
  #isSettledDirty = false
  #isRecentDirty = false

  /** Loads the history from storage. Any corrupt part is skipped, and later restored from peers. */
  constructor(storage: RecordStorage, tombstoneMs: number, isStrict = false) {
    const load = (key: string): HistoryPart | undefined => {
      const bytes = storage.get(key)
      return bytes && decodePart(bytes)
    }
    this.#tombstoneMs = tombstoneMs
    this.#isStrict = isStrict
    this.#settled = load(METADATA_KEYS.settledHistory) ?? { replaced: new ClockVector(), timeMs: 0 }
    this.#recent = [emptyGeneration(), load(METADATA_KEYS.recentHistory) ?? emptyGeneration()]
    this.#heldUntilMs = this.#recent[1].replaced.take(HOLD_CLOCK)
  }

  /**
   * Adds to the history each value of `loser` that `winner` has replaced. Skips values whose TTL is at most
   * `tombstoneMs`.
   */
  onReplaced(loser: StoreRecord, winner: StoreRecord): void {
    const newest = this.#recent[1]
    for (const version of loser.versions) {
      const { stamp } = version
      if (!this.#outlivesTombstone(version)) continue
      if (stamp.wallMs < this.#settled.replaced.timeOf(stamp.node)) continue
      if (includesWrite(winner.versions, stamp)) continue
      const { wallMs } = latestStamp(winner)
      if (newest.replaced.raise(stamp.node, stamp.wallMs + 1) || wallMs < newest.timeMs) this.#isRecentDirty = true
      newest.timeMs = Math.min(newest.timeMs, wallMs)
    }
  }

  /**
   * Returns whether a tombstone can be purged. A tombstone must stay until the deletion's history entries have taken
   * effect.
   */
  mayPurge(tombstone: StoreRecord): boolean {
    return latestStamp(tombstone).wallMs < Math.min(this.#recent[0].timeMs, this.#recent[1].timeMs)
  }

  /** Whether any tombstone has been purged. Until then, {@link mayBeDeleted} is false for every version. */
  get hasPurged(): boolean {
    return this.#settled.timeMs > 0 && !this.#isStrict
  }

  /** Records that a tombstone was purged. */
  onPurged(tombstone: StoreRecord): void {
    const { wallMs } = latestStamp(tombstone)
    if (wallMs < this.#settled.timeMs) return
    this.#settled.timeMs = wallMs + 1
    this.#isSettledDirty = true
  }

  /**
   * Returns whether a version might have been deleted by a tombstone that has since been purged. Call this method only
   * for versions that this replica lacks.
   * @param hasKey - Whether this replica has a record of the key. If false, the write that created the key is
   *   checked too.
   */
  mayBeDeleted(version: Version, hasKey = false): boolean {
    const { stamp, origin } = version
    if (stamp.wallMs >= this.#settled.timeMs || !this.#outlivesTombstone(version)) return false
    const wasReplaced = ({ wallMs, node }: HybridTimestamp): boolean => wallMs < this.#settled.replaced.timeOf(node)
    return wasReplaced(stamp) || (!hasKey && origin !== undefined && wasReplaced(origin))
  }

  /**
   * Keeps new entries from taking effect for half of `tombstoneMs`, here and on the peers that fetch this history. A
   * cluster that has restored a part of a backup lacks writes that its entries cover, and would take the rest of the
   * backup for deleted. The delay is harmless, because an entry is needed only once a later tombstone is purged.
   * @returns Whether a hold has begun.
   */
  hold(nowMs: number): boolean {
    if (this.#isStrict || this.#isHeld(nowMs, HOLD_GAP_MS)) return false
    this.#heldUntilMs = nowMs + Math.floor(this.#tombstoneMs / 2)
    this.#isRecentDirty = true
    return true
  }

  /** Merges the older generation in `#recent` into `#settled`, and starts a new generation. */
  settle(nowMs: number): void {
    const [older, newer] = this.#recent
    if (this.#isHeld(nowMs)) return
    if (older.replaced.isEmpty && newer.replaced.isEmpty) return
    if (this.#settled.replaced.merge(older.replaced)) this.#isSettledDirty = true
    this.#recent = [newer, emptyGeneration()]
    this.#isRecentDirty = true
  }

  encode(): EncodedHistory {
    return { settled: encodePart(this.#settled), recent: this.#encodeRecent() }
  }

  /**
   * Adds a peer's recent entries, or returns false if the entries are malformed. Call it before receiving the peer's
   * records.
   */
  mergeRecent({ recent }: EncodedHistory, nowMs: number): boolean {
    if (this.#isStrict) return true
    const theirs = decodePart(recent)
    const newest = this.#recent[1]
    const heldUntilMs = theirs?.replaced.take(HOLD_CLOCK) ?? 0
    if (heldUntilMs > this.#heldUntilMs && heldUntilMs <= nowMs + this.#tombstoneMs) {
      this.#heldUntilMs = heldUntilMs
      this.#isRecentDirty = true
    }
    if (theirs !== undefined && newest.replaced.merge(theirs.replaced, this.#settled.replaced)) {
      // A write is later than the one that it replaces. Without this bound, peers would pass an old time around forever.
      const earliestMs = Math.max(theirs.timeMs, this.#settled.replaced.earliestBehind(theirs.replaced))
      newest.timeMs = Math.min(newest.timeMs, earliestMs)
      this.#isRecentDirty = true
    }
    return theirs !== undefined
  }

  /**
   * Merges the settled part of a peer's history into this history. Call it only after fetching all of the peer's
   * records.
   */
  mergeSettled({ settled }: EncodedHistory): boolean {
    if (this.#isStrict) return true
    const theirs = decodePart(settled)
    if (theirs === undefined) return false
    if (this.#settled.replaced.merge(theirs.replaced) || theirs.timeMs > this.#settled.timeMs)
      this.#isSettledDirty = true
    this.#settled.timeMs = Math.max(this.#settled.timeMs, theirs.timeMs)
    return true
  }

  /** Adds the history's storage rows to `batch`, if they have changed since the last call. */
  save(batch: StorageWrite[]): void {
    if (this.#isSettledDirty) batch.push([METADATA_KEYS.settledHistory, encodePart(this.#settled)])
    if (this.#isRecentDirty) batch.push([METADATA_KEYS.recentHistory, this.#encodeRecent()])
    this.#isSettledDirty = false
    this.#isRecentDirty = false
  }

  /** A hold that ends too far in the future comes from a wrong clock, and is dropped. */
  #isHeld(nowMs: number, gapMs = 0): boolean {
    if (this.#heldUntilMs > nowMs + this.#tombstoneMs) this.#heldUntilMs = 0
    return this.#heldUntilMs > 0 && nowMs < this.#heldUntilMs + gapMs
  }

  #outlivesTombstone({ stamp, untilMs, value }: Version): boolean {
    return value !== undefined && untilMs - stamp.wallMs > this.#tombstoneMs && !this.#isStrict
  }

  #encodeRecent(): Uint8Array {
    const all = emptyGeneration()
    for (const { replaced, timeMs } of this.#recent) {
      all.replaced.merge(replaced)
      all.timeMs = Math.min(all.timeMs, timeMs)
    }
    all.replaced.raise(HOLD_CLOCK, this.#heldUntilMs)
    return encodePart(all)
  }
}

function emptyGeneration(): HistoryPart {
  return { replaced: new ClockVector(), timeMs: Number.MAX_SAFE_INTEGER }
}

function encodePart({ replaced, timeMs }: HistoryPart): Uint8Array {
  const out = new ByteWriter()
  out.integer(timeMs)
  replaced.write(out)
  return withChecksum(out)
}

function decodePart(bytes: Uint8Array): HistoryPart | undefined {
  return readChecked(bytes, (from) => ({ timeMs: from.integer('a time'), replaced: ClockVector.read(from) }))
}
