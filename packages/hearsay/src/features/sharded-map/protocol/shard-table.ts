import { invariant } from '../../../core/invariant.ts'
import type { Link, SentWrite } from './link.ts'
import { type Change, RESULT_MS, type Result, type SlotState, type Stamp } from './change.ts'
import { type Entry, INDEX_BYTES, SEGMENTS, sizeOf, withIndex } from './entry.ts'
import { endsSession } from './label.ts'
import { ShardCopy } from './shard-copy.ts'

/** The most results that a member keeps for retries. A client needs one result per concurrent write. */
const MAX_RESULTS = 1_000_000
/** A member keeps its responses, so that a retried request does not run twice. This limits their total size. */
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024
const NO_LINKS: readonly Link[] = []

/**
 * The states of a shard on one member, each with the states that can follow it.
 *
 * - `backup`: another member writes to this copy.
 * - `fetching`: this node is taking the shard over, and needs the newer copies first.
 * - `unavailable`: all holders of some view are missing, and one of them may return.
 * - `serving`
 */
export const SHARD_TRANSITIONS: Readonly<Record<Shard['state'], readonly Shard['state'][]>> = {
  backup: ['fetching', 'serving'],
  fetching: ['serving', 'unavailable', 'backup'],
  unavailable: ['fetching', 'backup'],
  serving: ['fetching', 'backup'],
}

/** Called with true when a write is on all holders of its shard, or with false if this node has stopped waiting. */
export type OnCommit = (isCommitted: boolean) => unknown

/** A change that an owner has sent to the backups. */
export interface Write extends SentWrite {
  readonly change: Change
  readonly callbacks: OnCommit[]
  /** The memory of the shard's entries after this write, and how much the write adds to the member's memory. */
  readonly bytes: number
  readonly growth: number
}

/** A member's copy of a shard, and what its owner knows of the other copies. */
export class Shard {
  readonly id: number
  state: 'backup' | 'fetching' | 'unavailable' | 'serving' = 'backup'
  /** The shard's entries. On the owner, they include only the committed writes. */
  copy: ShardCopy = new ShardCopy()
  /**
   * The number of the view (the numbered member list) that was current when this member created or received the copy.
   */
  receivedIn: number
  /** On a backup: the sequence number of the last batch from the owner that changed this copy. */
  changedIn = 0
  /** On the owner: the number of the view that {@link backups} is based on. */
  preparedIn = 0
  /** On the owner: the other members that have a copy. Each gets every change, so no copy in a view is outdated. */
  backups: readonly Link[] = NO_LINKS
  pending: Write[] | undefined
  /**
   * On the owner: whether all holders have stored the copy. It is false at the start of a takeover, when the copy may
   * contain writes that a crash can still undo.
   */
  isCommitted = true
  /** This member's writer id in the copy's lineage. It is reset whenever the copy may lose this member's writes. */
  writer: number | undefined
  /** The last pending write of each key, and of each client's slot. A single write of one key needs no index. */
  #lastWrites: Map<string | number, Write> | undefined

  constructor(id: number, view: number) {
    this.id = id
    this.receivedIn = view
  }

  /** The stamp that the copy will have once all pending writes have committed. */
  get latest(): Stamp {
    return this.pending?.at(-1)?.change ?? this.copy
  }

  /** The memory that the entries will use once all pending writes have committed, in bytes. */
  get bytes(): number {
    return (this.pending?.at(-1) ?? this.copy).bytes
  }

  get hasPending(): boolean {
    return this.pending !== undefined
  }

  /** Whether `ShardCopy.hasRemoved` may be true once all pending writes have committed. */
  get hasRemoved(): boolean {
    const removes = ({ change: { kind, entries } }: Write): boolean =>
      kind === 'clear' || entries.some(([, entry]) => entry === undefined)
    return this.copy.hasRemoved || this.pending?.some(removes) === true
  }

  /** Returns a key's entry as it will be once all pending writes have committed. */
  get(key: string): Entry | undefined {
    const write = this.lastWrite(key)
    return write === undefined ? this.copy.get(key) : write.change.entries.find(([written]) => written === key)?.[1]
  }

  /**
   * Returns a key's entry without the writes that no client has seen yet. That is the committed entry, except after a lazy
   * write, whose client already has its response.
   */
  acknowledged(key: string): Entry | undefined {
    return this.lastWrite(key)?.mode === 'lazy' ? this.get(key) : this.copy.get(key)
  }

  /** Lists each key with its {@link acknowledged} entry. */
  acknowledgedEntries(): Iterable<readonly [string, Entry]> {
    if (this.pending?.some(({ mode }) => mode === 'lazy') !== true) return this.copy.entries
    return this.keys().flatMap((key) => {
      const entry = this.acknowledged(key)
      return entry === undefined ? [] : [[key, entry] as const]
    })
  }

  /** Lists the keys of the copy, and those that pending writes add. */
  *keys(): Generator<string> {
    for (const [key] of this.copy.entries) yield key
    for (const { change } of this.pending ?? [])
      for (const [key, entry] of change.entries) if (!this.copy.get(key) && this.get(key) === entry) yield key
  }

  /** Returns the last pending write of a key, or of a client's slot. */
  lastWrite(of: string | number): Write | undefined {
    if (this.#lastWrites !== undefined) return this.#lastWrites.get(of)
    const write = this.pending?.[0]
    return write?.change.entries[0]?.[0] === of || write?.change.result?.slot === of ? write : undefined
  }

  push(write: Write): void {
    if (this.pending?.push(write) === undefined) this.pending = [write]
    if (this.pending.length === 1 && write.change.entries.length <= 1) return
    const unindexed = this.#lastWrites === undefined ? this.pending : [write]
    const lastWrites = (this.#lastWrites ??= new Map())
    for (const next of unindexed) {
      const { entries, result } = next.change
      for (const [key] of entries) lastWrites.set(key, next)
      if (result !== undefined) lastWrites.set(result.slot, next)
    }
  }

  /** Removes the first pending write. */
  shift(): Write | undefined {
    const isLast = this.pending?.length === 1
    const write = isLast ? this.pending?.[0] : this.pending?.shift()
    if (isLast) this.pending = this.#lastWrites = undefined
    else if (write !== undefined)
      for (const of of [write.change.result?.slot ?? 0, ...write.change.entries.map(([key]) => key)])
        if (this.#lastWrites?.get(of) === write) this.#lastWrites.delete(of)
    return write
  }

  enter(state: Shard['state']): void {
    invariant(state === this.state || SHARD_TRANSITIONS[this.state].includes(state), 'a shard follows its transitions')
    this.state = state
    if (state === 'fetching') this.isCommitted = false
  }

  afterPending(callback: OnCommit): void {
    if (this.pending === undefined) callback(true)
    else this.pending.at(-1)?.callbacks.push(callback)
  }
}

/** The highest known sequence number in a client's slot. */
interface Slot {
  readonly sequence: number
  readonly forgetAt: number
  /** The length of the response. */
  readonly bytes: number
  /** The shard that has the result, if this member has it. */
  readonly shard: Shard | undefined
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
  readonly #shards = new Map<number, Shard>()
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
    return this.#shards.get(id)
  }

  open(id: number): Shard {
    let shard = this.#shards.get(id)
    if (shard === undefined) this.#shards.set(id, (shard = new Shard(id, this.view)))
    return shard
  }

  apply(shard: Shard, change: Change): void {
    const { copy } = shard
    const { bytes } = this
    const isCurrent = change.result === undefined || this.#register(shard, change.result)
    for (const [key, entry] of change.entries) {
      const old = entry === undefined ? copy.get(key) : undefined
      if (old !== undefined && endsSession(old.label.class))
        this.forgottenUntil = Math.max(this.forgottenUntil, old.version)
    }
    this.#count(shard, -1)
    copy.apply(change, isCurrent)
    this.#count(shard, 1)
    const growth = Math.max(0, this.bytes - bytes)
    this.growth += growth
    if (change.entries[0]?.[1]?.isEvictable === true) this.lastGrowth = growth
    for (const [, entry] of change.entries) if (entry !== undefined) this.expireAt(entry.expiresAt)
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
  }

  /**
   * Returns the recorded response to a request, or undefined if there is none. Returns `'superseded'` if the client has
   * since sent a later request in the same slot.
   */
  resultOf(id: number, slot: number, sequence: number): Uint8Array | 'superseded' | undefined {
    const pending = this.get(id)?.lastWrite(slot)?.change.result
    if (pending?.sequence === sequence) return pending.response
    const latest = Math.max(pending?.sequence ?? 0, this.#slots.get(slot)?.sequence ?? 0)
    if (latest !== sequence) return latest > sequence ? 'superseded' : undefined
    return this.get(id)?.copy.results?.find((result) => result.slot === slot && result.sequence === sequence)?.response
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
    if (sequence <= (this.#slots.get(slot)?.sequence ?? 0)) return
    this.#set(slot, { sequence, forgetAt: this.#now() + ttlMs, bytes: 0, shard: undefined })
  }

  /** @param hasSweep - Whether a sweep for expired entries is scheduled or running. */
  checkInvariants(hasSweep: boolean): void {
    let bytes = 0
    const segmentBytes = this.segmentBytes.map(() => 0)
    let keys = 0
    for (const { copy } of this.#shards.values()) {
      bytes += copy.size > 0 ? INDEX_BYTES : 0
      if (copy.size > 0) (segmentBytes[copy.segmentBytes.findLastIndex((part) => part > 0)] as number) += INDEX_BYTES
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

  #count(shard: Shard, sign: 1 | -1): void {
    invariant(this.#shards.get(shard.id) === shard, 'a copy that was dropped never changes')
    const { copy } = shard
    this.bytes += sign * withIndex(0, copy.bytes)
    for (let segment: number = SEGMENTS.kept, later = 0; later < copy.bytes; segment--) {
      const bytes = copy.segmentBytes[segment] as number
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
    if (sequence < (this.#slots.get(slot)?.sequence ?? 0)) return false
    this.#set(slot, { sequence, forgetAt: this.#now() + RESULT_MS, bytes: response.length, shard })
    return true
  }

  #set(slot: number, latest: Slot): void {
    this.#dropResult(slot)
    this.#slots.set(slot, latest)
    this.expireAt(latest.forgetAt)
    this.#responseBytes += latest.bytes
    while (this.#slots.size > MAX_RESULTS || this.#responseBytes > MAX_RESPONSE_BYTES)
      this.#forget(this.#slots.keys().next().value as number)
  }

  #forget(slot: number): void {
    this.#dropResult(slot)
    this.#slots.delete(slot)
  }

  #dropResult(slot: number): void {
    const { shard, bytes = 0 } = this.#slots.get(slot) ?? {}
    const copy = shard?.copy
    this.#responseBytes -= bytes
    if (copy?.results === undefined) return
    const at = copy.results.findIndex((result) => result.slot === slot)
    if (at >= 0 && copy.results.length === 1) copy.results = undefined
    else if (at >= 0) copy.results.splice(at, 1)
  }
}
