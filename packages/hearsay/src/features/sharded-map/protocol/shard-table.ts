import { invariant } from '../../../core/invariant.ts'
import { type Change, RESULT_MS, type Result, type SlotState } from './change.ts'
import { INDEX_BYTES, SEGMENTS, sizeOf, withIndex } from './entry.ts'
import { endsSession } from './label.ts'
import { Shard } from './shard.ts'
import { ShardCopy } from './shard-copy.ts'
import { SHARD_COUNT } from './shards.ts'

/** The most results that a member keeps for retries. A client needs one result per concurrent write. */
const MAX_RESULTS = 1_000_000
/** A member keeps its responses, so that a retried request does not run twice. This limits their total size. */
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024

/** The highest known sequence number in a client's slot. */
interface Slot {
  sequence: number
  forgetAt: number
  /** The length of the response. */
  bytes: number
  /** The shard that has the result, if this member has it. */
  shard: Shard | undefined
}

/** The copies that one member has, as an owner or as a backup. All their changes go through this class. */
export class ShardTable {
  /** The approximate memory of all entries and their shards, in bytes. */
  bytes = 0
  /** The parts of `bytes`, by `SEGMENTS`. A shard's index counts toward the last of its segments to be evicted. */
  readonly segmentBytes: number[] = [0, 0, 0, 0, 0, 0]
  /** The memory that writes have added since eviction last ran. */
  growth = 0
  /** The memory that the latest write of an evictable entry has added. */
  lastGrowth = 0
  /** The number of entries that have a value. */
  keys = 0
  tombstones = 0
  /**
   * A logout leaves a tombstone, which is removed after a while. This is the highest version among the removed
   * tombstones. Versions are timestamps, so a logout from before this time may have been forgotten.
   */
  forgottenUntil = 0
  /** The highest `lastImport` of the copies that this member has had. */
  lastImport = 0
  /** The number of the last view for which this member has told the shards' owners which copies it has. */
  view = 0
  /** The earliest expiry that has been seen since the last sweep began. */
  nextExpiry: number = Number.POSITIVE_INFINITY
  /** The shards in the order in which they were opened, and the same by their ids, which is faster to look up. */
  readonly #shards = new Map<number, Shard>()
  readonly #byId: (Shard | undefined)[] = []
  readonly #slots = new Map<number, Slot>()
  readonly #now: () => number
  readonly #onExpiring: () => void
  #responseBytes = 0
  #lastUse = 0

  /** @param onExpiring - Called when the table gets something that will expire before {@link nextExpiry}. */
  constructor(now: () => number, onExpiring: () => void) {
    this.#now = now
    this.#onExpiring = onExpiring
  }

  get shardCount(): number {
    return this.#shards.size
  }

  get hasEvictable(): boolean {
    return this.bytes > (this.segmentBytes[SEGMENTS.kept] as number)
  }

  /** Asks for a sweep at a time, or soon after it. */
  expireAt(time: number): void {
    if (time >= this.nextExpiry) return
    this.nextExpiry = time
    this.#onExpiring()
  }

  ids(): Iterable<number> {
    return this.#shards.keys()
  }

  [Symbol.iterator](): Iterator<Shard, undefined> {
    return this.#shards.values()
  }

  get(id: number): Shard | undefined {
    return this.#byId[id]
  }

  open(id: number): Shard {
    return this.#byId[id] ?? this.#add(new Shard(id, this.view))
  }

  apply(shard: Shard, change: Change): void {
    const { copy } = shard
    const { bytes } = this
    const isCurrent = change.result === undefined || this.#register(shard, change.result)
    for (const { key, entry } of change.entries) {
      if (entry !== undefined) this.expireAt(entry.expiresAt)
      const old = entry === undefined && copy.tombstones > 0 ? copy.get(key) : undefined
      if (old !== undefined && endsSession(old.label.class))
        this.forgottenUntil = Math.max(this.forgottenUntil, old.version)
    }
    this.#count(shard, -1)
    copy.apply(change, isCurrent)
    this.#count(shard, 1)
    const growth = Math.max(0, this.bytes - bytes)
    this.growth += growth
    if (change.entries[0]?.entry?.isEvictable === true) this.lastGrowth = growth
  }

  /** Records a read of a key. Returns whether it is the first. */
  markUsed(shard: Shard, key: string): boolean {
    const latest = shard.get(key)
    if (latest?.tracksReads !== true) return false
    const isFirst = latest.uses === 0
    if (shard.copy.get(key)?.uses === 0) {
      this.#count(shard, -1)
      shard.copy.markUsed(key)
      this.#count(shard, 1)
    }
    latest.uses = 1
    latest.usedAt = this.#lastUse = Math.max(this.#now(), this.#lastUse + 1e-3) // a virtual clock can stand still
    return isFirst
  }

  replace(shard: Shard, copy: ShardCopy): void {
    const { results = [] } = copy
    this.#count(shard, -1)
    shard.copy = copy
    shard.receivedIn = this.view
    this.#count(shard, 1)
    copy.results = undefined
    for (const result of results) if (this.#register(shard, result)) (copy.results ??= []).push(result)
    this.expireAt(copy.nextExpiry)
  }

  drop(shard: Shard): void {
    invariant(shard.state === 'backup', 'an owner never drops its shard')
    this.#count(shard, -1)
    shard.copy = new ShardCopy()
    this.#shards.delete(shard.id)
    this.#byId[shard.id] = undefined
  }

  /**
   * Returns the recorded result of a request, or undefined if there is none. Returns `'superseded'` if the client has
   * since sent a later request in the same slot.
   */
  resultOf(id: number, slot: number, sequence: number): Result | 'superseded' | undefined {
    const pending = this.get(id)?.lastWrite(slot)?.change.result
    if (pending?.sequence === sequence) return pending
    const latest = Math.max(pending?.sequence ?? 0, this.#slots.get(slot)?.sequence ?? 0)
    if (latest !== sequence) return latest > sequence ? 'superseded' : undefined
    for (const result of this.get(id)?.copy.results ?? [])
      if (result.slot === slot && result.sequence === sequence) return result
    return undefined
  }

  /** Forgets the old results. The caller then looks for expired entries. */
  startSweep(): void {
    const now = this.#now()
    this.nextExpiry = Number.POSITIVE_INFINITY
    for (const [slot, { forgetAt }] of this.#slots)
      if (forgetAt <= now) this.#forget(slot)
      else this.expireAt(forgetAt)
  }

  *slots(): Generator<SlotState> {
    for (const [slot, { sequence, forgetAt }] of this.#slots)
      yield { slot, sequence, ttlMs: Math.max(0, Math.floor(forgetAt - this.#now())) }
  }

  learnSlot({ slot, sequence, ttlMs }: SlotState): void {
    const known = this.#slots.get(slot)
    if (sequence > (known?.sequence ?? 0)) this.#advance(slot, known, sequence, ttlMs)
  }

  /** @param hasSweep - Whether a sweep for expired entries is scheduled or running. */
  checkInvariants(hasSweep: boolean): void {
    let bytes = 0
    const segmentBytes = this.segmentBytes.map(() => 0)
    let keys = 0
    for (const { copy } of this.#shards.values()) {
      bytes += copy.size > 0 ? INDEX_BYTES : 0
      if (copy.size > 0)
        (segmentBytes[segmentBytes.findLastIndex((_, segment) => copy.bytesIn(segment) > 0)] as number) += INDEX_BYTES
      for (const [key, entry] of copy.entries) {
        bytes += sizeOf(key, entry)
        if (!entry.isTombstone) (segmentBytes[entry.segment] as number) += sizeOf(key, entry)
        keys += Number(!entry.isTombstone)
        if (entry.expiresAt < Infinity)
          invariant(hasSweep && copy.nextExpiry <= entry.expiresAt, 'a sweep finds every entry that expires')
      }
    }
    const hasEqualParts = segmentBytes.every((part, i) => part === this.segmentBytes[i])
    const areEqual = bytes === this.bytes && hasEqualParts && keys === this.keys
    invariant(areEqual, 'the totals of the copies equal the sums of their entries')
  }

  #add(shard: Shard): Shard {
    while (this.#byId.length < SHARD_COUNT) this.#byId.push(undefined) // a gap would turn the array into a hash table
    this.#shards.set(shard.id, shard)
    this.#byId[shard.id] = shard
    return shard
  }

  #count(shard: Shard, sign: 1 | -1): void {
    invariant(this.#byId[shard.id] === shard, 'a copy that was dropped never changes')
    const { copy } = shard
    this.bytes += sign * withIndex(0, copy.bytes)
    for (let segment: number = SEGMENTS.kept, later = 0; later < copy.bytes; segment--) {
      const bytes = copy.bytesIn(segment)
      ;(this.segmentBytes[segment] as number) += sign * withIndex(later, bytes)
      later += bytes
    }
    this.lastImport = Math.max(this.lastImport, copy.lastImport)
    this.keys += sign * copy.size
    this.tombstones += sign * copy.tombstones
    invariant(this.bytes >= 0 && this.keys >= 0, 'the totals of the copies are never negative')
  }

  /** Records a result as the latest in its client's slot. Returns false if the slot already has a later request. */
  #register(shard: Shard, { slot, sequence, response }: Result): boolean {
    const known = this.#slots.get(slot)
    if (sequence < (known?.sequence ?? 0)) return false
    this.#advance(slot, known, sequence, RESULT_MS, shard, response.length)
    return true
  }

  /** Replaces what is known of a slot, and drops its earlier result. */
  #advance(slot: number, known: Slot | undefined, sequence: number, ttlMs: number, shard?: Shard, bytes = 0): void {
    const forgetAt = this.#now() + ttlMs
    if (known === undefined) this.#slots.set(slot, { sequence, forgetAt, bytes, shard })
    else {
      this.#dropResult(slot, known)
      known.sequence = sequence
      known.forgetAt = forgetAt
      known.bytes = bytes
      known.shard = shard
    }
    this.expireAt(forgetAt)
    this.#responseBytes += bytes
    while (this.#slots.size > MAX_RESULTS || this.#responseBytes > MAX_RESPONSE_BYTES)
      this.#forget(this.#slots.keys().next().value as number)
  }

  #forget(slot: number): void {
    this.#dropResult(slot, this.#slots.get(slot) as Slot)
    this.#slots.delete(slot)
  }

  #dropResult(slot: number, { shard, bytes }: Slot): void {
    this.#responseBytes -= bytes
    shard?.copy.dropResult(slot)
  }
}
