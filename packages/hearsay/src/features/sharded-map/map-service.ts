import { badOption, HearsayError } from 'hearsay-common'
import type { TraceContext } from '../../core/trace-context.ts'
import {
  type Codec,
  type CodecName,
  decodeValue,
  encodeValue,
  resolveCodec,
  SchemaCodec,
} from '../../plugin-api/codec.ts'
import { HANDLERS, writerFor } from '../ring/index.ts'
import { AnnouncedWrites } from './announced-writes.ts'
import { applyCount, type Count, encodeSum, encodeTotal, prefixOf, RecentCounts } from './count.ts'
import { CountEviction } from './count-eviction.ts'
import type { Holder } from './holder.ts'
import { checkRoom, crowdedKeys } from './memory.ts'
import type { LocalShard, ReplicatedShards } from './protocol/replicated-shards.ts'
import type { Reply } from './protocol/requests.ts'
import { join, type Pieces, Rope } from './protocol/rope.ts'
import {
  type Dot,
  Entry,
  MAX_KEY_LENGTH,
  MAX_RESULT_BYTES,
  RESULT_MS,
  type Stamp,
  USES,
} from './protocol/shard-copy.ts'
import { shardOf } from './protocol/shards.ts'
import { type SignInRole, signInRoleOf } from './sign-ins.ts'
import {
  type Batch,
  CONDITIONS,
  COUNTS,
  failure,
  GENERATION_MARK,
  INTERRUPTED,
  isLazy,
  isRead,
  MIN_TOMBSTONE_MS,
  NOTHING,
  OPERATIONS,
  type Operation,
  RETRY,
  REUSE_MARK,
  reuseMarkOf,
  STATUSES,
  writeOutcome,
  writeTtl,
} from './wire.ts'

/** A value longer than this is assumed not to be a number, which saves decoding it. */
const MAX_NUMBER_BYTES = 1024
/** How often an owner tries to store the counts that it has kept in memory, in milliseconds. */
const STORE_MS = 1000
const NO = Uint8Array.of(0)
const YES = Uint8Array.of(1)

/** The response to a write, and the key's new entry. Without `entry`, the key stays as it is. */
interface Outcome {
  readonly response: Uint8Array
  readonly entry?: Entry | undefined
}

/** Runs the operations of a sharded map on the holders of their key. */
export class MapService {
  readonly name: string
  readonly subject: string
  readonly codec: Codec<unknown>
  readonly #holder: Holder
  readonly #shards: ReplicatedShards
  readonly #valueName: string
  readonly #countEviction: CountEviction
  readonly #announced: AnnouncedWrites
  /**
   * The time at which each count was recently set or reset, on the clock that the members share. If a member reports
   * requests that it counted locally before that time, they are ignored.
   */
  readonly #replacements: RecentCounts<Count & { readonly time: number }>
  /**
   * The counts that only this owner has, because no disk can store them. As pending writes, they would need memory for
   * each request, and not for each client.
   */
  readonly #unstored: RecentCounts<Count & { readonly entry: Entry }>
  /** For each client slot, oldest first: the last request that has changed `#unstored`. A retry must not count again. */
  readonly #unstoredResults = new Map<number, { readonly sequence: number; readonly response: Uint8Array }>()
  #isStoreDue = false

  constructor(holder: Holder, codec: Codec<unknown>) {
    this.name = holder.name
    this.subject = holder.context.settings.subject
    this.codec = codec
    this.#holder = holder
    this.#shards = holder.shards
    this.#valueName = `a value of ${this.subject}`
    this.#announced = new AnnouncedWrites(holder)
    this.#countEviction = new CountEviction(holder, (entry) => {
      try {
        return this.#countOf(entry, this.#now)
      } catch {
        return undefined // the map's codec has changed
      }
    })
    this.#replacements = new RecentCounts(() => holder.shards.account.maxBytes)
    this.#unstored = new RecentCounts(() => 8 * holder.shards.account.maxBytes)
  }

  /** The built-in codec that has the format of the map's values, or `custom`. */
  get codecName(): CodecName | 'custom' {
    const names = ['structured', 'json', 'text', 'bytes'] as const
    return this.codec instanceof SchemaCodec
      ? 'json'
      : (names.find((name) => resolveCodec(name) === this.codec) ?? 'custom')
  }

  get #now(): number {
    return this.#holder.context.host.elapsed()
  }

  /** Answers a read from this node's own copy. Returns undefined if the read must be sent as a request instead. */
  readAtOnce(key: string, operation: Operation): Pieces | undefined {
    const id = shardOf(key)
    return this.needsOwner(id, key, operation) || this.#announced.isAwaited(key)
      ? undefined
      : this.#read(id, key, operation)
  }

  /**
   * Returns whether a read should go to the key's owner instead of this backup. That is the case for a session's first
   * read, because the owner could otherwise evict the session as unused before it hears of the read.
   */
  needsOwner(id: number, key: string, { type }: Operation): boolean {
    const { purpose, context } = this.#holder
    if (type !== OPERATIONS.use || purpose !== 'sessions') return false
    return this.#shards.local.get(id)?.get(key)?.use === USES.unused && !context.ownership.isOwner(id)
  }

  /** Answers a read from this node's copy. Returns undefined if the copy cannot answer it at once. */
  #read(id: number, key: string, operation: Operation): Pieces | undefined {
    const { host, ownership, counters, run } = this.#holder.context
    const allowsPending = operation.type !== OPERATIONS.get
    host.reportLag()
    const entry = run(() => this.#shards.read(id, key, allowsPending))
    if (entry === false) return undefined
    const now = host.elapsed()
    const hasExpired = entry !== undefined && entry.expiresAt <= now
    if (hasExpired && !allowsPending) return undefined
    if (ownership.isOwner(id)) counters.served++
    const response = this.#describe(hasExpired ? undefined : entry, now, operation)
    if (operation.type === OPERATIONS.use) run(() => this.#shards.onRead(id, key))
    return response
  }

  /**
   * Decodes a count, which is stored as a number, or as `{ blockedCount }` if the client is blocked.
   * @throws {HearsayError}
   */
  decodeCount(expiresAt: number, bytes: Uint8Array): Count {
    const stored = bytes.length > MAX_NUMBER_BYTES ? undefined : this.decode(bytes)
    const value: unknown = typeof stored === 'object' ? Reflect.get(stored ?? {}, 'blockedCount') : stored
    if (typeof value === 'number') return { value, expiresAt, isBlocked: typeof stored === 'object' }
    throw badOption(`cannot increment a key of ${this.subject}, because its value is not a number`)
  }

  /** Serves a request. Returns the reply if it is ready at once, and otherwise passes it to `later`. An announcement has none. */
  serve(
    key: string,
    batch: Batch,
    from: string,
    traceContext: TraceContext | undefined,
    later: (reply: Reply) => void,
  ): Reply | undefined {
    if (batch.operations.length === 0) {
      this.announce(key, batch, from)
      return undefined
    }
    if (batch.sequence === 0 && this.#announced.isAwaited(key)) return RETRY
    if (!HANDLERS.hasSubscribers) return this.#serve(key, batch, later)
    const run = (): Promise<Reply> =>
      new Promise((resolve) => {
        const reply = this.#serve(key, batch, resolve)
        if (reply !== undefined) resolve(reply)
      })
    const { node, ownership } = this.#holder.context
    const traced = { node, ring: ownership.ring, key: '', from, traceContext }
    return void HANDLERS.trace(traced, run).then(later, () => later(INTERRUPTED))
  }

  /** See {@link AnnouncedWrites}. */
  announce(key: string, batch: Batch, from: string): void {
    if (key.length <= MAX_KEY_LENGTH) this.#announced.add(key, batch, from)
  }

  #serve(key: string, batch: Batch, later: (reply: Reply) => void): Reply | undefined {
    const { host, run } = this.#holder.context
    const id = shardOf(key)
    try {
      const response = batch.sequence === 0 ? this.#read(id, key, batch.operations[0] as Operation) : host.reportLag()
      if (response !== undefined) return { status: STATUSES.served, body: response }
    } catch (error) {
      if (!(error instanceof HearsayError)) throw error
      return failure(error)
    }
    return run(() => this.#serveAsOwner(id, key, batch, later))
  }

  #serveAsOwner(id: number, key: string, batch: Batch, later: (reply: Reply) => void): Reply | undefined {
    const shards = this.#shards
    const { slot, sequence, operations } = batch
    const shard = shards.open(id)
    if (shard === undefined) {
      const isFinal = shards.isOverdue && shards.availabilityOf(id) === 'unavailable'
      return isFinal ? failure(this.#holder.problems.unavailable()) : RETRY
    }
    const isLazyBatch = operations.every(isLazy)
    const recorded = sequence > 0 ? this.#resultOf(id, slot, sequence) : undefined
    if (recorded === 'superseded') return { status: STATUSES.superseded, body: NOTHING }
    const failedDisk = shards.failedDiskOf(shard)
    const isBacklogged = isLazyBatch && shards.pending.writes > this.#replacements.capacity
    if (isBacklogged && failedDisk === undefined) return RETRY
    // No request waits for a failed disk, except a retry, whose first attempt may be among the pending writes.
    if (failedDisk !== undefined && sequence === 0) return { status: STATUSES.served, body: NOTHING } // it has expired
    const needsCommit = sequence > 0 && !isLazyBatch && (shard.hasPending || !shard.isCommitted)
    const isFirstAttempt = !batch.isRetry && recorded === undefined
    if (failedDisk !== undefined && needsCommit && isFirstAttempt) return failure(this.#diskError(failedDisk))
    // A read-only view never confirms its copies. Even a write that changes nothing may rest on one that no disk has.
    if (needsCommit && !shard.hasPending) return RETRY
    const body =
      recorded ?? (sequence === 0 ? this.#removeExpired(key, shard) : this.#run(key, shard, batch, isLazyBatch))
    const reply = { status: STATUSES.served, body }
    this.#announced.onServed(key, batch)
    if (operations.some(({ type }) => type === OPERATIONS.use)) shards.onRead(id, key)
    this.#holder.context.counters.served++
    if (isLazyBatch || !shard.hasPending) return reply
    shard.afterPending((isCommitted) => later(isCommitted ? reply : INTERRUPTED))
    return undefined
  }

  /**
   * Answers a `get` on the key's owner. If the key has expired, it is first removed from all copies. Otherwise a
   * backup, on which the key expires slightly later, could bring it back.
   */
  #removeExpired(key: string, shard: LocalShard): Pieces {
    const now = this.#now
    const entry = shard.get(key)
    if (entry?.isTombstone !== false || entry.expiresAt > now)
      return this.#describe(entry, now, { type: OPERATIONS.get })
    this.#shards.remove(shard, [key])
    return NOTHING
  }

  /** Runs a request as one change. It stops early if the responses get too large to be kept for a retry. */
  #run(
    key: string,
    shard: LocalShard,
    { slot, sequence, operations, isRetry }: Batch,
    isLazyBatch: boolean,
  ): Uint8Array {
    const writer = writerFor()
    if (!isLazyBatch) this.#evictFor(key, shard, operations)
    const isInMemory = isLazyBatch && this.#shards.failedDiskOf(shard) !== undefined
    const isNewCount = !isInMemory && shard.get(key)?.isTombstone !== false && operations.some(startsCount)
    const noRoom = isNewCount ? this.#countEviction.makeRoom(shard, key, !isLazyBatch) : undefined
    const now = this.#now
    const found = this.#unstoredEntry(key, shard) ?? shard.get(key)
    const stored = found?.isTombstone === true && found.expiresAt <= now ? undefined : found // the sweep removes it
    const first = this.#shards.nextStamp(shard)
    let entry = stored !== undefined && stored.expiresAt > now ? stored : undefined
    let last: Stamp | undefined
    for (const operation of operations) {
      const stamp = last === undefined ? first : { ...last, version: last.version + 1 }
      if (writer.length > MAX_RESULT_BYTES / 2) break
      try {
        const { type } = operation
        if (noRoom !== undefined && startsCount(operation) && !isLazy(operation)) throw noRoom
        const outcome =
          type === OPERATIONS.count
            ? this.#count(key, operation, entry, stamp, now)
            : this.#apply(key, operation, entry, stamp, now)
        if (writer.length + outcome.response.length > MAX_RESULT_BYTES - 8) break
        if ('entry' in outcome) {
          if (!isLazyBatch) this.assertStorable(shard)
          const refusal =
            outcome.entry?.use === USES.count || (type === OPERATIONS.count && outcome.entry?.isTombstone !== false)
              ? undefined
              : checkRoom(this.#holder, shard, key, outcome.entry)
          if (refusal?.code === 'ERR_STORE_FULL')
            this.#holder.problems.onFull('is full, and refuses writes that need more memory')
          if (refusal !== undefined) throw refusal
          entry = outcome.entry
          last = stamp
        }
        writeOutcome(writer, outcome.response)
      } catch (error) {
        writeOutcome(writer, error instanceof Error ? error : new Error(String(error)))
      }
    }
    const response = writer.toBytes()
    // A request that changes nothing needs no write, unless it is a retry. A retry must record its result, because the
    // first attempt may still arrive, and must then not run.
    if (entry === stored && last === undefined && !isRetry) return response
    if (isInMemory) {
      this.#keepInMemory(key, entry)
      this.#keepResult(slot, sequence, response)
      return response
    }
    this.#unstored.set(key, undefined, now)
    const mode = isLazyBatch ? 'lazy' : operations.every(isOfStore) ? 'quiet' : 'normal'
    // An expired entry goes in a change of its own, because a removal with a result counts as the client's deletion.
    if (last === undefined && entry !== stored)
      this.#shards.write(shard, { ...first, entries: [[key, undefined]], result: undefined }, undefined, mode)
    const { view, writer: author, version } = last ?? this.#shards.nextStamp(shard)
    const entries = last === undefined ? [] : [[key, entry] as const]
    const change = { view, writer: author, version, entries, result: { slot, sequence, response } }
    this.#shards.write(shard, change, undefined, mode)
    return response
  }

  /** Returns a key's count from `#unstored`, unless another owner has changed the key since. */
  #unstoredEntry(key: string, shard: LocalShard): Entry | undefined {
    const entry = this.#unstored.get(key, -Infinity)?.entry
    return entry !== undefined && entry.version > (shard.get(key)?.version ?? 0) ? entry : undefined
  }

  #keepInMemory(key: string, entry: Entry | undefined): void {
    const count = this.#countOf(entry, this.#now)
    this.#unstored.set(key, count && { ...count, entry: entry as Entry }, this.#now)
    this.#storeLater()
  }

  #keepResult(slot: number, sequence: number, response: Uint8Array): void {
    const results = this.#unstoredResults
    results.delete(slot)
    results.set(slot, { sequence, response: response.slice() })
    if (results.size > this.#replacements.capacity) results.delete(results.keys().next().value as number)
  }

  /** See `ShardTable.resultOf()`. */
  #resultOf(id: number, slot: number, sequence: number): Uint8Array | 'superseded' | undefined {
    const unstored = this.#unstoredResults.get(slot)
    if (unstored === undefined || unstored.sequence < sequence) return this.#shards.local.resultOf(id, slot, sequence)
    return unstored.sequence === sequence ? unstored.response : 'superseded'
  }

  #storeLater(): void {
    const { host, run } = this.#holder.context
    if (!this.#isStoreDue) host.schedule(STORE_MS, () => this.#holder.isClosed || run(() => this.#store()))
    this.#isStoreDue = true
  }

  /** Writes the counts of `#unstored`, until it meets a disk that still fails. */
  #store(): void {
    const shards = this.#shards
    const { ownership } = this.#holder.context
    this.#isStoreDue = false
    for (const [key] of this.#unstored) {
      const id = shardOf(key)
      const shard = shards.open(id)
      if (shard === undefined ? ownership.isOwner(id) : shards.failedDiskOf(shard)) return this.#storeLater()
      const entry = shard && this.#unstoredEntry(key, shard)
      this.#unstored.set(key, undefined, this.#now)
      if (shard === undefined || entry === undefined) continue
      const stamp = shards.nextStamp(shard)
      const entries = [[key, new Entry(stamp, entry.value, entry.expiresAt, entry.use)] as const]
      shards.write(shard, { ...stamp, entries, result: undefined }, undefined, 'lazy')
    }
  }

  /**
   * Refuses a write that could not commit, because the disk of a holder has failed, and no other host can take over.
   * @throws {HearsayError} `ERR_FILE`
   */
  assertStorable(shard: LocalShard): void {
    const failed = this.#shards.failedDiskOf(shard)
    if (failed !== undefined) throw this.#diskError(failed)
  }

  #diskError(failed: string): HearsayError {
    const problem = `${this.subject} cannot store a write, because the disk of ${failed} is full or broken`
    return new HearsayError('ERR_FILE', `${problem}: see that node's findings`)
  }

  /**
   * Evicts before a request runs: the oldest tombstones if the request may leave one, and other entries if a new session
   * or cached value would push the shard over its size limit.
   */
  #evictFor(key: string, shard: LocalShard, operations: readonly Operation[]): void {
    let largest = -1
    for (const { type, argument } of operations) {
      if (isEvictable(type)) this.#holder.purpose ??= type === OPERATIONS.save ? 'sessions' : 'cache'
      if (isEvictable(type)) largest = Math.max(largest, (argument as Uint8Array).length)
      else if (
        type === OPERATIONS.destroy ||
        type === OPERATIONS.delete ||
        (this.#shards.mayBeSplit && type === OPERATIONS.count)
      )
        this.#shards.eviction.limitTombstones(this.#shards.account.maxTombstones)
    }
    const keys = largest < 0 ? [] : crowdedKeys(shard, key, largest, this.#now)
    if (keys.length > 0) this.#shards.remove(shard, keys)
  }

  #describe(entry: Entry | undefined, now: number, { type }: Pick<Operation, 'type'>): Pieces {
    if (entry === undefined || entry.isTombstone) return NOTHING
    const writer = new Rope()
    if (type === OPERATIONS.use || type === OPERATIONS.peek) writer.byte(entry.use)
    writer.integer(entry.version)
    writeTtl(writer, entry.expiresAt - now)
    entry.writeValue(writer)
    return writer.toPieces()
  }

  /** @param stored - The key's entry or tombstone, unless that has expired. */
  #apply(key: string, operation: Operation, stored: Entry | undefined, dot: Dot, now: number): Outcome {
    const { type, ttlMs, argument } = operation
    const current = stored?.isTombstone === true ? undefined : stored
    const existed = current === undefined ? NO : YES
    if (isRead(operation)) return { response: join(this.#describe(current, now, operation)) }
    // The logout of an absent session needs no tombstone if it says so, but the shard logs it for a restore.
    if (type === OPERATIONS.destroy && operation.condition === CONDITIONS.present && stored === undefined)
      return { response: NO, entry: undefined }
    if (!this.#holds(operation, current, stored)) return { response: NO }
    if (type <= OPERATIONS.save) {
      const isUsed = operation.isUsed === true || current?.use === USES.used
      const use = !isEvictable(type) ? USES.kept : isUsed ? USES.used : USES.unused
      const value = type === OPERATIONS.save ? this.#marked(operation, stored, dot) : (argument as Uint8Array)
      return { response: YES, entry: new Entry(dot, value, now + ttlMs, use, now, value === argument) }
    }
    if (type === OPERATIONS.increment) {
      const { value = 0, expiresAt = now + ttlMs } = this.#countOf(current, now) ?? {}
      const sum = { value: value + (argument as number), expiresAt, isBlocked: false }
      return { response: encodeSum(sum, now), entry: this.#entryOf(sum, dot, USES.kept) }
    }
    if (type === OPERATIONS.renew && operation.isUsed === true && current?.isEvictable === true)
      return { response: YES, entry: new Entry(dot, current.value, current.expiresAt, USES.used, now) }
    if (type === OPERATIONS.expire || type === OPERATIONS.renew) {
      const isNeeded =
        current !== undefined && (type === OPERATIONS.expire || current.expiresAt - now < (argument as number))
      if (!isNeeded) return { response: existed }
      return { response: YES, entry: new Entry(dot, current.value, now + ttlMs, current.use, now) }
    }
    if (stored?.isFinal === true) return { response: NO }
    if (type === OPERATIONS.destroy) {
      // A session that is absent here may exist on the other side of a partition, with an unknown TTL. The tombstone
      // then lasts for `ttlMs`, which is the longest TTL that the session store has used.
      const unknownUntil = this.#shards.mayBeSplit ? now + ttlMs : 0
      return { response: existed, entry: this.#logoutOf(dot, current?.expiresAt ?? unknownUntil) }
    }
    // A session store uses a conditional delete only to remove an expired session. Such a delete leaves no tombstone,
    // because the other side of a partition may have renewed the session.
    if (this.#holder.purpose === 'sessions' && operation.condition === current?.version)
      return { response: YES, entry: undefined }
    // Even an absent key is deleted, because another copy or a backup file may have it.
    return { response: existed, entry: this.tombstoneOf(key, current, dot) }
  }

  /** Returns what a client's deletion leaves of a key. The deletion of a session is a logout, whichever method asks for it. */
  tombstoneOf(key: string, current: Entry | undefined, dot: Dot): Entry | undefined {
    const isSession = current !== undefined && this.roleOf(key, current) === 'session'
    return isSession ? this.#logoutOf(dot, current.expiresAt) : this.#holder.tombstones.create(dot)
  }

  #logoutOf(dot: Dot, sessionEnd: number): Entry {
    return new Entry(dot, null, Math.max(sessionEnd, this.#now + MIN_TOMBSTONE_MS))
  }

  /** Sessions and cached values look alike, so an evictable entry is a session unless the map is known to be a cache. */
  roleOf(key: string, entry: Pick<Entry, 'use' | 'value'>): SignInRole | undefined {
    if (entry.use !== USES.unused && entry.use !== USES.used) return this.signInRoleOf(key, entry.value)
    return this.#holder.purpose === 'cache' ? this.signInRoleOf(key, entry.value) : 'session'
  }

  /** See {@link signInRoleOf}. A value that cannot be decoded has no role. */
  signInRoleOf(key: string, bytes: Uint8Array | undefined): SignInRole | undefined {
    try {
      return bytes && signInRoleOf(key, this.decode(bytes))
    } catch {
      return undefined
    }
  }

  /** Returns the value that a `save` stores: with a new {@link REUSE_MARK} after a logout, and else with the current one. */
  #marked({ argument, prefix }: Operation, stored: Entry | undefined, { version }: Dot): Uint8Array {
    const current = prefix || (stored?.isEvictable === true ? String(this.decode(stored.value as Uint8Array)) : '')
    const mark = stored?.isFinal === true ? REUSE_MARK + version : reuseMarkOf(current)
    const text = mark && String(this.decode(argument as Uint8Array))
    return text.startsWith('{') ? encodeValue(this.codec, mark + text) : (argument as Uint8Array)
  }

  #holds(
    { condition, prefix, createdAt = Infinity }: Operation,
    current: Entry | undefined,
    stored: Entry | undefined,
  ): boolean {
    if (prefix && (current === undefined || !String(this.decode(current.value as Uint8Array)).startsWith(prefix)))
      return false
    if (condition === CONDITIONS.always) return true
    if (condition === CONDITIONS.absent) return current === undefined
    if (condition === CONDITIONS.notDestroyed) {
      if (stored === undefined) return createdAt > this.#shards.local.forgottenUntil
      const isReused = current?.isEvictable && String(this.decode(current.value as Uint8Array)).startsWith(REUSE_MARK)
      return !stored.isFinal && isReused !== true
    }
    return current !== undefined && (condition === CONDITIONS.present || condition === current.version)
  }

  #count(key: string, operation: Operation, stored: Entry | undefined, dot: Dot, now: number): Outcome {
    const { lateAt = Infinity, deadline = Infinity } = operation
    const { time } = this.#shards
    const leftMs = time > lateAt ? (deadline - time) / 1000 : Infinity
    const isReplacement = !isLazy(operation)
    const before = this.#countOf(stored, now)
    // A limiter without a prefix has a window, so a number that never expires is the application's.
    if (before?.expiresAt === Infinity && operation.ttlMs < Infinity && prefixOf(key) === '')
      throw badOption(`a rate limiter's key is a key of your own in ${this.subject}: give the limiter a prefix`)
    const replacedAt = this.#replacements.get(key, now)?.time ?? -Infinity
    if (!(leftMs > 0) || (time > lateAt && lateAt <= replacedAt))
      return { response: encodeTotal(false, time, before, now) }
    if (isReplacement)
      this.#replacements.set(key, { time, value: 0, isBlocked: false, expiresAt: now + RESULT_MS }, now)
    // The sender may not know of a recent reset, and so report the end of the old window. Correct that, because the
    // current window cannot have started before the reset.
    const minLeftMs = replacedAt > 0 ? operation.ttlMs - (time - replacedAt) / 1000 : 0
    const after = applyCount(before, operation, now, Math.max(leftMs, minLeftMs))
    const response = encodeTotal(true, time, operation.condition === COUNTS.reset ? before : after, now)
    if (after === before && operation.condition !== COUNTS.reset) return { response }
    if (after === undefined) return { response, entry: this.#holder.tombstones.create(dot) }
    return { response, entry: this.#entryOf(after, dot, after.expiresAt < Infinity ? USES.count : USES.kept) }
  }

  #countOf(entry: Entry | undefined, now: number): Count | undefined {
    if (entry === undefined || entry.isTombstone || entry.expiresAt <= now) return undefined
    return this.decodeCount(entry.expiresAt, entry.value as Uint8Array)
  }

  #entryOf({ value, expiresAt, isBlocked }: Count, dot: Dot, use: number): Entry {
    if (Number.isFinite(value))
      return new Entry(dot, encodeValue(this.codec, isBlocked ? { blockedCount: value } : value), expiresAt, use)
    throw badOption(`cannot increment a key of ${this.subject}, because the sum is ${value}`)
  }

  /** @throws {HearsayError} `ERR_UNDECODABLE` */
  decode(bytes: Uint8Array): unknown {
    return decodeValue(this.codec, bytes, this.#valueName)
  }
}

/**
 * Merges the two values of a session after a partition. If their generations differ, one side has regenerated the
 * session, and this function returns a value that marks the session as ended. Otherwise it returns undefined, so that
 * the later write wins.
 */
export function mergeSessions(codec: Codec<unknown>, ...values: Uint8Array[]): Uint8Array | undefined {
  try {
    const [ours, theirs] = values.map((value) => {
      const text = decodeValue(codec, value, 'a session')
      return typeof text === 'string' && text.startsWith(GENERATION_MARK) ? text.split('{', 1)[0] : undefined
    })
    return ours === theirs ? undefined : encodeValue(codec, GENERATION_MARK)
  } catch {
    return undefined // a read of the key reports that it cannot be decoded
  }
}

function startsCount({ type, condition }: Operation): boolean {
  return (
    type === OPERATIONS.count && (condition === COUNTS.add || condition === COUNTS.block || condition === COUNTS.set)
  )
}

function isEvictable(type: number): boolean {
  return type === OPERATIONS.save || type === OPERATIONS.cache
}

/**
 * Returns whether a write comes from a session store or a cache. Those read with `peek`, so the backups need not hear
 * at once that the write has committed.
 */
function isOfStore({ type }: Operation): boolean {
  return isEvictable(type) || type === OPERATIONS.renew
}
