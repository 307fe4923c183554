import type { ByteReader, ByteWriter } from 'hearsay-common'
import {
  type Change,
  type Dot,
  MAX_ENTRIES,
  type Result,
  readFlag,
  readResult,
  readStamp,
  type Stamp,
  writeFlag,
  writeResult,
  writeStamp,
} from './change.ts'
import { type Clock, type Entry, readEntry, readKey, SEGMENTS, sizeOf, writeEntry } from './entry.ts'
import { Lineage } from './lineage.ts'

/**
 * The size up to which a shard accepts writes. It is chosen so that two full copies, merged after a partition, still
 * fit in one message.
 */
export const MAX_SHARD_BYTES: number = 7 * 1024 * 1024
/** The most results that are accepted in a copy from another member. */
export const MAX_RESULTS = 16_384

/** The fields of a {@link ShardCopy} that do not follow from its entries. */
export type CopyFields = Stamp & Pick<ShardCopy, 'origin' | 'hasRemoved' | 'hasForgottenChange' | 'lineage' | 'results'>

/** A member's copy of one shard. */
export class ShardCopy implements Stamp {
  /** The {@link Stamp} of the latest change. The version is 0 if there was none. */
  view = 0
  writer = 0
  version = 0
  /**
   * The version of the first change. It survives moves, failovers and restarts from a disk, but a shard that was lost
   * starts with another.
   */
  origin = 0
  /**
   * Whether the shard has removed a key since its first change, and has no tombstone for it. While this is false, a
   * missing key has never been here. The end of a limiter's count is no removal.
   */
  hasRemoved = false
  /** Whether one of those removals has dropped the record that the application has changed an imported key. */
  hasForgottenChange = false
  lineage: Lineage = new Lineage()
  /** The results of the operations that have changed this shard, and that a client may still ask for again. */
  results: Result[] | undefined
  /** The approximate memory of the entries, in bytes. */
  bytes = 0
  /** The part of `bytes` that is never evicted. */
  keptBytes = 0
  /** The number of entries that have a value. */
  size = 0
  /** The highest version with which an import has written an entry of this copy, or 0. It is not stored. */
  lastImport = 0
  /** No entry expires earlier than this. */
  nextExpiry: number = Number.POSITIVE_INFINITY
  #entries: Map<string, Entry> | undefined
  /** The other parts of `bytes`, by `SEGMENTS`, once there has been any. */
  #evictableBytes: number[] | undefined

  /** @param entries - If a key is repeated, the later entry counts. */
  static of(fields: CopyFields, entries: Iterable<readonly [string, Entry]>): ShardCopy {
    const { view, writer, version, origin, hasRemoved, hasForgottenChange, lineage, results } = fields
    const copy = new ShardCopy()
    Object.assign(copy, { view, writer, version, origin, hasRemoved, hasForgottenChange, lineage, results })
    for (const [key, entry] of entries) copy.#set(key, entry, copy.get(key))
    return copy
  }

  /** @throws {DecodeError} */
  static read(from: ByteReader, clock: Clock): ShardCopy {
    const copy = Object.assign(new ShardCopy(), readStamp(from, clock))
    copy.origin = from.integer('a version', 0, clock.maxVersion)
    copy.hasRemoved = readFlag(from)
    copy.hasForgottenChange = readFlag(from)
    copy.lineage = Lineage.read(from, clock)
    for (let left = from.integer('the number of entries', 0, MAX_ENTRIES); left > 0; left--) {
      const key = readKey(from)
      copy.#set(key, readEntry(from, copy.version, clock), copy.get(key))
    }
    for (let left = from.integer('the number of results', 0, MAX_RESULTS); left > 0; left--)
      (copy.results ??= []).push(readResult(from))
    return copy
  }

  /** See {@link Lineage.lastWrite}. */
  get lastWrite(): Dot {
    return this.lineage.lastWrite
  }

  get tombstones(): number {
    return (this.#entries?.size ?? 0) - this.size
  }

  get entries(): Iterable<[string, Entry]> {
    return this.#entries ?? []
  }

  /** Returns the memory of the entries in a segment other than the tombstones. */
  bytesIn(segment: number): number {
    return segment === SEGMENTS.kept ? this.keptBytes : (this.#evictableBytes?.[segment] ?? 0)
  }

  get(key: string): Entry | undefined {
    return this.#entries?.get(key)
  }

  isAt({ writer, version }: Dot): boolean {
    return this.version === version && this.writer === writer
  }

  /** @param keepsResult - False if the client no longer needs the change's result. */
  apply(change: Change, keepsResult = true): void {
    const { kind, result } = change
    for (const { key, entry } of change.entries) {
      const old = this.get(key)
      const isEndOfCount = kind === 'cleanup' && old?.label.class === 'count'
      this.hasRemoved ||= entry === undefined && !isEndOfCount
      this.hasForgottenChange ||= entry === undefined && old?.label.imported?.state === 'changed'
      this.#set(key, entry, old)
    }
    this.hasRemoved ||= kind === 'clear'
    if (kind === 'write' || kind === 'clear') this.lineage.add(change)
    this.view = change.view
    this.writer = change.writer
    this.version = change.version
    this.origin ||= change.version
    if (keepsResult && result !== undefined && this.results?.push(result) === undefined) this.results = [result]
  }

  /** Forgets the result in a client's slot, if this copy has it. */
  dropResult(slot: number): void {
    const { results } = this
    if (results === undefined) return
    let at = 0
    while (at < results.length && results[at]?.slot !== slot) at++
    if (at === 0 && results.length === 1) this.results = undefined
    else results.splice(at, 1)
  }

  /** Records the first read of a session or a cached value. */
  markUsed(key: string): void {
    const entry = this.get(key)
    if (entry?.tracksReads !== true || entry.uses > 0) return
    this.#count(entry, -sizeOf(key, entry))
    entry.uses = 1
    this.#count(entry, sizeOf(key, entry))
  }

  /** Returns a clone of this copy with `changes` applied. */
  with(changes: readonly Change[]): ShardCopy {
    const copy = ShardCopy.of(this, this.entries)
    copy.lineage = this.lineage.clone()
    copy.results = this.results && [...this.results]
    for (const change of changes) copy.apply(change)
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

  /** Encodes the copy, with TTLs that count from `now`. */
  write(into: ByteWriter, now: number): void {
    writeStamp(into, this)
    into.integer(this.origin)
    writeFlag(into, this.hasRemoved)
    writeFlag(into, this.hasForgottenChange)
    this.lineage.write(into)
    into.integer(this.#entries?.size ?? 0)
    for (const [key, entry] of this.entries) {
      into.text(key)
      writeEntry(into, entry, this.version, now)
    }
    const results = this.results?.slice(-MAX_RESULTS) ?? []
    into.integer(results.length)
    for (const result of results) writeResult(into, result)
  }

  /** @param old - The entry that the key has, if any. */
  #set(key: string, entry: Entry | undefined, old: Entry | undefined): void {
    this.size += Number(entry?.isTombstone === false) - Number(old?.isTombstone === false)
    if (old !== undefined) this.#count(old, -sizeOf(key, old))
    if (entry !== undefined) {
      this.#count(entry, sizeOf(key, entry))
      ;(this.#entries ??= new Map()).set(key, entry)
      this.nextExpiry = Math.min(this.nextExpiry, entry.expiresAt)
      if (entry.label.imported?.state === 'imported') this.lastImport = Math.max(this.lastImport, entry.version)
    } else if (this.#entries?.delete(key) === true && this.#entries.size === 0) this.#entries = undefined
  }

  #count({ segment }: Entry, bytes: number): void {
    this.bytes += bytes
    if (segment === SEGMENTS.kept) this.keptBytes += bytes
    else if (segment !== SEGMENTS.tombstones) ((this.#evictableBytes ??= [0, 0, 0, 0, 0])[segment] as number) += bytes
  }
}
