import { badOption, HearsayError } from 'hearsay-common'
import { type TraceContext, unpackTraceContext } from '../../core/trace-context.ts'
import {
  asciiValueOf,
  type Codec,
  type CodecName,
  decodeValue,
  encodeForCopy,
  resolveCodec,
  SchemaCodec,
} from '../../plugin-api/codec.ts'
import { HANDLERS } from '../ring/index.ts'
import { AnnouncedWrites } from './announced-writes.ts'
import type { Caller, RemoteCaller, Server } from './connections.ts'
import { applyCount, type Count, encodeSum, encodeTotal, RecentCounts, usesOf } from './count.ts'
import type { Holder } from './holder.ts'
import type { KeyRequest } from './items.ts'
import { applyWrite, type KeyState, type Outcome } from './key-operations.ts'
import { checkRoom, crowdedKeys } from './memory.ts'
import { type Change, MAX_RESULT_BYTES, RESULT_MS, type Result } from './protocol/change.ts'
import { Entry, MAX_KEY_LENGTH, SEGMENTS } from './protocol/entry.ts'
import { prefixOf } from './protocol/eviction-order.ts'
import { isSession, labelAfter } from './protocol/label.ts'
import { type Packed, unpackBriefly } from './protocol/packed.ts'
import type { LocalShard, ReplicatedShards } from './protocol/replicated-shards.ts'
import type { OnCommit } from './protocol/shard.ts'
import { shardOf } from './protocol/shards.ts'
import { afterDeletion, MIGRATION_MS } from './protocol/tombstones.ts'
import {
  ABSENT,
  encodeFound,
  encodeOutcome,
  failure,
  INTERRUPTED,
  isFinal,
  RETRY,
  type Reply,
  replyWith,
  STATUSES,
  SUPERSEDED,
  served,
} from './reply.ts'
import { type Batch, COUNTS, isLazy, isRead, OPERATIONS, type Operation, valueLengthOf } from './wire.ts'

/** A value longer than this is assumed not to be a number, which saves decoding it. */
const MAX_NUMBER_BYTES = 1024
/** How often an owner tries to store the counts that it has kept in memory, in milliseconds. */
const STORE_MS = 1000
/** About the length of an encoded count. */
const COUNT_BYTES = 8

/** Runs the operations of a sharded map on the holders of their key. */
export class MapService implements Server {
  readonly name: string
  readonly subject: string
  readonly codec: Codec<unknown>
  readonly #holder: Holder
  readonly #shards: ReplicatedShards
  readonly #valueName: string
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
  readonly #unstoredResults = new Map<number, Result>()
  #isStoreDue = false

  constructor(holder: Holder, codec: Codec<unknown>) {
    this.name = holder.name
    this.subject = holder.context.settings.subject
    this.codec = codec
    this.#holder = holder
    this.#shards = holder.shards
    this.#valueName = `a value of ${this.subject}`
    this.#announced = new AnnouncedWrites(holder)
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

  batch(action: () => void): void {
    this.#holder.batch(action)
  }

  /** Returns false if this node is sure not to be among a shard's holders. */
  mayHold(id: number): boolean {
    const { local, view } = this.#shards
    const { name } = this.#holder.context.ownership.self
    if (local.get(id) !== undefined) return true
    for (const holder of view?.holdersOf(id) ?? []) if (holder.name === name) return true
    return false
  }

  /** Answers a read from this node's own copy. Returns undefined if the read must be sent as a request instead. */
  readAtOnce(id: number, key: string, operation: Operation): Reply | undefined {
    return this.needsOwner(id, key, operation) || this.#announced.isAwaited(key)
      ? undefined
      : this.#read(id, key, operation)
  }

  /**
   * Returns whether a read should go to the key's owner instead of this backup. That is the case for a session's first
   * read, because the owner could otherwise evict the session as unused before it hears of the read.
   */
  needsOwner(id: number, key: string, { type }: Operation): boolean {
    const entry = type === OPERATIONS.use ? this.#shards.local.get(id)?.get(key) : undefined
    const isFirstRead = entry?.label.class === 'session' && entry.segment === SEGMENTS.unread
    return isFirstRead && !this.#holder.context.ownership.isOwner(id)
  }

  /** Answers a read from this node's copy. Returns undefined if the copy cannot answer it at once. */
  #read(id: number, key: string, { type }: Operation): Reply | undefined {
    const shards = this.#shards
    const { ownership, counters } = this.#holder.context
    const allowsPending = type !== OPERATIONS.get
    const entry = shards.read(id, key, allowsPending)
    if (entry === false) return undefined
    const { now } = shards
    const hasExpired = entry !== undefined && entry.expiresAt <= now
    if (hasExpired && !allowsPending) return undefined
    if (ownership.isOwner(id)) counters.served++
    const reply = hasExpired ? ABSENT : replyWith(entry, now)
    if (type === OPERATIONS.use) shards.onRead(id, key)
    return reply
  }

  /**
   * Decodes a count, which is stored as a number, or as `{ blockedCount }` if the client is blocked.
   * @throws {HearsayError}
   */
  decodeCount(expiresAt: number, bytes: Packed): Count {
    const stored = bytes.length > MAX_NUMBER_BYTES ? undefined : this.decode(bytes)
    const value: unknown = typeof stored === 'object' ? Reflect.get(stored ?? {}, 'blockedCount') : stored
    if (typeof value === 'number') return { value, expiresAt, isBlocked: typeof stored === 'object' }
    throw badOption(`cannot increment a key of ${this.subject}, because its value is not a number`)
  }

  serve({ key, trace, needsMerge, batch }: KeyRequest, caller: Caller): Reply | undefined {
    if (needsMerge && !this.#shards.hasMergedWith(caller.from, shardOf(key))) return RETRY
    return this.serveKey(key, batch, unpackTraceContext(trace), caller)
  }

  /** Like {@link serve}, for a request that needs no merge. */
  serveKey(key: string, batch: Batch, traceContext: TraceContext | undefined, caller: Caller): Reply | undefined {
    if (batch.operations.length === 0) return void this.announce(key, batch, caller.from)
    if (batch.sequence === 0 && this.#announced.isAwaited(key)) return RETRY
    if (!HANDLERS.hasSubscribers) return this.#serve(key, batch, caller)
    return void this.#serveTraced(key, batch, traceContext, caller)
  }

  /** See {@link AnnouncedWrites}. */
  announce(key: string, batch: Batch, from: string): void {
    if (key.length <= MAX_KEY_LENGTH) this.#announced.add(key, batch, from)
  }

  #serveTraced(key: string, batch: Batch, traceContext: TraceContext | undefined, caller: Caller): void {
    const { node, ownership } = this.#holder.context
    const { from } = caller
    const run = (): Promise<Reply> =>
      new Promise((resolve) => {
        const reply = this.#serve(key, batch, { from, reply: resolve })
        if (reply !== undefined) resolve(reply)
      })
    HANDLERS.trace({ node, ring: ownership.ring, key: '', from, traceContext }, run).then(
      (reply) => caller.reply(reply),
      () => caller.reply(INTERRUPTED),
    )
  }

  #serve(key: string, batch: Batch, caller: Caller): Reply | undefined {
    const shards = this.#shards
    const id = shardOf(key)
    const operation = batch.sequence === 0 ? batch.operations[0] : undefined
    const read = operation && this.#read(id, key, operation)
    if (read !== undefined) return read
    const shard = shards.open(id)
    if (shard === undefined) {
      const isLost = shards.isOverdue && shards.availabilityOf(id) === 'unavailable'
      return isLost ? failure(this.#holder.problems.unavailable()) : RETRY
    }
    const relayedBefore = shard.relayed
    const reply = operation ? this.#readAsOwner(shard, key, operation) : this.#write(shard, key, batch, caller.remote)
    if (!isFinal(reply) || reply.status === STATUSES.failed) return reply
    this.#holder.context.counters.served++
    if (shard.relayed > relayedBefore) return undefined // the backup answers
    const skipsCommit = operation ? shards.failedDiskOf(shard) !== undefined : batch.operations.every(isLazy)
    if (skipsCommit || !shard.hasPending) return reply
    shard.afterPending(replyAfter(reply, caller))
    return undefined
  }

  /**
   * Answers a read that the copy could not answer at once. If the key has expired, it is first removed from all copies.
   * Otherwise a backup, on which the key expires slightly later, could bring it back.
   */
  #readAsOwner(shard: LocalShard, key: string, { type }: Operation): Reply {
    const shards = this.#shards
    if (shards.failedDiskOf(shard) !== undefined) return ABSENT // it has expired, and no read waits for a failed disk
    const { now } = shards
    const entry = shard.get(key)
    const hasExpired = entry?.isTombstone === false && entry.expiresAt <= now
    if (hasExpired) shards.remove(shard, [key])
    const reply = hasExpired ? ABSENT : replyWith(entry, now)
    if (type === OPERATIONS.use) shards.onRead(shard.id, key)
    return reply
  }

  /** Runs a request that writes, unless it has run before or must not run now. */
  #write(shard: LocalShard, key: string, batch: Batch, remote: RemoteCaller | undefined): Reply {
    const shards = this.#shards
    const { slot, sequence, operations } = batch
    const recorded = this.#resultOf(shard.id, slot, sequence)
    if (recorded === 'superseded') return SUPERSEDED
    const isLazyBatch = operations.every(isLazy)
    const failedDisk = shards.failedDiskOf(shard)
    const isBacklogged = isLazyBatch && shards.pending.writes > this.#replacements.capacity
    if (isBacklogged && failedDisk === undefined) return RETRY
    // No request waits for a failed disk, except a retry, whose first attempt may be among the pending writes.
    const needsCommit = !isLazyBatch && (shard.hasPending || !shard.isCommitted)
    const isFirstAttempt = !batch.isRetry && recorded === undefined
    if (failedDisk !== undefined && needsCommit && isFirstAttempt) return failure(this.#diskError(failedDisk))
    // A read-only view never confirms its copies. Even a write that changes nothing may rest on one that no disk has.
    if (needsCommit && !shard.hasPending) return RETRY
    const reply = served(recorded?.response ?? this.#run(key, shard, batch, failedDisk, remote))
    this.#announced.onServed(key, batch)
    if (operations.some(isUse)) shards.onRead(shard.id, key)
    return reply
  }

  /** Runs a request as one change. It stops early if the responses get too large to be kept for a retry. */
  #run(
    key: string,
    shard: LocalShard,
    batch: Batch,
    failedDisk: string | undefined,
    remote: RemoteCaller | undefined,
  ): string {
    const { slot, sequence, operations, isRetry } = batch
    const isLazyBatch = operations.every(isLazy)
    const shards = this.#shards
    const isInMemory = isLazyBatch && failedDisk !== undefined && operations.every(isCount)
    if (!isInMemory) this.#evictFor(key, shard, operations)
    const { now } = shards
    const found = this.#unstoredEntry(key, shard) ?? shard.get(key)
    const first = shards.nextStamp(shard)
    const { forgottenUntil, lastImport, tombstones } = shards.local
    // Those tombstones get only half of the room, so that they displace no recent logout.
    const isMigrating = lastImport > 0 && first.version - lastImport < 1000 * MIGRATION_MS
    const awaitsImport = isMigrating && tombstones < shards.account.maxTombstones / 2
    let entry = found !== undefined && found.expiresAt > now ? found : undefined
    let writes = 0
    let response = ''
    for (const operation of operations) {
      if (response.length > MAX_RESULT_BYTES / 2) break
      try {
        const state = { stored: entry, version: first.version + writes, now, forgottenUntil, awaitsImport }
        const outcome = this.#apply(key, operation, state)
        if (outcome === undefined || response.length + outcome.response.length > MAX_RESULT_BYTES - 8) break
        if (outcome.entry !== 'unchanged') {
          if (!isLazyBatch && failedDisk !== undefined) throw this.#diskError(failedDisk)
          // An existing count always goes on, and a new one that expires makes room for itself.
          const isExempt = isCount(operation) && (entry !== undefined || outcome.entry?.isEvictable === true)
          if (!isExempt) this.#assertRoom(shard, key, outcome.entry)
          entry = outcome.entry
          writes++
        }
        response += encodeOutcome(outcome.response)
      } catch (error) {
        response += encodeOutcome(error instanceof Error ? error : new Error(String(error)))
      }
    }
    // A request that changes nothing needs no write, unless it is a retry. A retry must record its result, because the
    // first attempt may still arrive, and must then not run.
    const hasExpired = writes === 0 && found?.isTombstone === false && entry === undefined
    if (writes === 0 && !hasExpired && !isRetry) return response
    if (isInMemory) {
      this.#keepInMemory(key, entry)
      this.#keepResult(slot, sequence, response)
      return response
    }
    this.#unstored.set(key, undefined, now)
    const mode = isLazyBatch ? 'lazy' : operations.every(isOfStore) ? 'quiet' : 'normal'
    if (hasExpired) shards.remove(shard, [key], mode)
    const { view, writer, version } = hasExpired ? shards.nextStamp(shard) : first
    const change: Change = {
      view,
      writer,
      version: version + Math.max(0, writes - 1),
      kind: writes === 0 || operations.every(isHousekeeping) ? 'cleanup' : 'write',
      entries: writes === 0 ? [] : [{ key, entry }],
      result: { slot, sequence, response },
      startsAfter: 0,
    }
    // The response of a relayed write is sent three times, so it must be a short one.
    const isRelayed =
      remote !== undefined && !isLazyBatch && operations.length === 1 && shards.mayRelay(shard, remote.peer)
    if (isRelayed) shards.write(shard, change, confirmAfter(response, remote, shards), 'relayed', remote)
    else shards.write(shard, change, undefined, mode)
    return response
  }

  #assertRoom(shard: LocalShard, key: string, entry: Entry | undefined): void {
    const refusal = checkRoom(this.#holder, shard, key, entry)
    // After the batch, so that the warning follows those of the batch's earlier writes.
    if (refusal?.code === 'ERR_STORE_FULL') this.#holder.context.host.afterCallback(this.#reportFull)
    if (refusal !== undefined) throw refusal
  }

  readonly #reportFull = (): void => this.#holder.problems.onFull('is full, and refuses writes that need more memory')

  /** Returns a key's count from `#unstored`, unless another owner has changed the key since. */
  #unstoredEntry(key: string, shard: LocalShard): Entry | undefined {
    const entry = this.#unstored.get(key, -Infinity)?.entry
    return entry !== undefined && entry.version > (shard.get(key)?.version ?? 0) ? entry : undefined
  }

  #keepInMemory(key: string, entry: Entry | undefined): void {
    const count = this.#countOf(entry, this.#shards.now)
    this.#unstored.set(key, count && { ...count, entry: entry as Entry }, this.#shards.now)
    this.#storeLater()
  }

  #keepResult(slot: number, sequence: number, response: string): void {
    const results = this.#unstoredResults
    results.delete(slot)
    results.set(slot, { slot, sequence, response })
    if (results.size > this.#replacements.capacity) results.delete(results.keys().next().value as number)
  }

  /** See `ShardTable.resultOf()`. */
  #resultOf(id: number, slot: number, sequence: number): Result | 'superseded' | undefined {
    const unstored = this.#unstoredResults.size === 0 ? undefined : this.#unstoredResults.get(slot)
    if (unstored === undefined || unstored.sequence < sequence) return this.#shards.local.resultOf(id, slot, sequence)
    return unstored.sequence === sequence ? unstored : 'superseded'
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
      this.#unstored.set(key, undefined, this.#shards.now)
      if (shard === undefined || entry === undefined) continue
      const stamp = shards.nextStamp(shard)
      const entries = [{ key, entry: entry.with({ version: stamp.version }) }]
      shards.write(shard, { ...stamp, kind: 'write', entries }, undefined, 'lazy')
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
   * Evicts before a request runs: the oldest tombstones if the request may leave one, and other entries if an evictable
   * one would push the shard over its size limit.
   */
  #evictFor(key: string, shard: LocalShard, operations: readonly Operation[]): void {
    const { eviction, account } = this.#shards
    let largest = -1
    for (const operation of operations) {
      const { type } = operation
      if (writesEvictable(operation)) largest = Math.max(largest, valueLengthOf(operation))
      else if (type === OPERATIONS.count && shard.get(key) === undefined) largest = Math.max(largest, COUNT_BYTES)
      else if (type === OPERATIONS.destroy || type === OPERATIONS.delete)
        eviction.limitTombstones(account.maxTombstones)
    }
    if (largest < 0) return
    const keys = crowdedKeys(shard, key, largest, this.#shards.now)
    if (keys.length > 0) this.#shards.remove(shard, keys)
  }

  /** Returns undefined if the response is too large to be kept. */
  #apply(key: string, operation: Operation, state: KeyState): Outcome | undefined {
    if (isRead(operation)) {
      const response = encodeFound(replyWith(state.stored, state.now).found)
      return response === undefined ? undefined : { response, entry: 'unchanged' }
    }
    if (operation.type === OPERATIONS.count) return this.#count(key, operation, state)
    return operation.type === OPERATIONS.increment ? this.#increment(operation, state) : applyWrite(operation, state)
  }

  #increment({ ttlMs, argument }: Operation, state: KeyState): Outcome {
    const { value = 0, expiresAt = state.now + ttlMs } = this.#countOf(state.stored, state.now) ?? {}
    const sum = { value: value + (argument as number), expiresAt, isBlocked: false }
    return { response: encodeSum(sum, state.now), entry: this.#entryOf(sum, 'own', state) }
  }

  #count(key: string, operation: Operation, state: KeyState): Outcome {
    const { stored, version, now } = state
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
      return { response: encodeTotal(false, time, before, now), entry: 'unchanged' }
    if (isReplacement)
      this.#replacements.set(key, { time, value: 0, isBlocked: false, expiresAt: now + RESULT_MS }, now)
    // The sender may not know of a recent reset, and so report the end of the old window. Correct that, because the
    // current window cannot have started before the reset.
    const minLeftMs = replacedAt > 0 ? operation.ttlMs - (time - replacedAt) / 1000 : 0
    const after = applyCount(before, operation, now, Math.max(leftMs, minLeftMs))
    const response = encodeTotal(true, time, operation.condition === COUNTS.reset ? before : after, now)
    if (after === before && operation.condition !== COUNTS.reset) return { response, entry: 'unchanged' }
    if (after !== undefined)
      return { response, entry: this.#entryOf(after, after.expiresAt < Infinity ? 'count' : 'own', state) }
    if (stored?.isTombstone === true) return { response, entry: 'unchanged' }
    return { response, entry: stored && afterDeletion(stored, 'logout', version, now) }
  }

  #countOf(entry: Entry | undefined, now: number): Count | undefined {
    if (entry === undefined || entry.isTombstone || entry.expiresAt <= now) return undefined
    return this.decodeCount(entry.expiresAt, entry.packed as Packed)
  }

  #entryOf(count: Count, entryClass: 'own' | 'count', { stored, version, now }: KeyState): Entry {
    const { value, expiresAt, isBlocked } = count
    if (!Number.isFinite(value))
      throw badOption(`cannot increment a key of ${this.subject}, because the sum is ${value}`)
    const fields = {
      version,
      expiresAt,
      label: labelAfter(stored?.label, entryClass),
      uses: usesOf(count),
      usedAt: now,
    }
    return new Entry(fields, encodeForCopy(this.codec, isBlocked ? { blockedCount: value } : value))
  }

  /** @throws {HearsayError} `ERR_UNDECODABLE` */
  decode(bytes: Packed): unknown {
    const text = typeof bytes === 'string' ? asciiValueOf(this.codec, bytes) : undefined
    return text ?? decodeValue(this.codec, unpackBriefly(bytes), this.#valueName)
  }
}

function replyAfter(reply: Reply, caller: Caller): OnCommit {
  return (isCommitted) => caller.reply(isCommitted ? reply : INTERRUPTED)
}

/** The backup answers a relayed write. The owner's reply matters only if that answer is lost, or the backup is. */
function confirmAfter(response: string, caller: RemoteCaller, shards: ReplicatedShards): OnCommit {
  const { view } = shards
  return (isCommitted) => {
    if (!isCommitted) caller.reply(INTERRUPTED)
    else if (shards.view === view) caller.confirm(served(response))
    else caller.reply(served(response))
  }
}

function isUse({ type }: Operation): boolean {
  return type === OPERATIONS.use
}

function isCount({ type }: Operation): boolean {
  return type === OPERATIONS.count
}

/** Returns whether an operation only follows from a read. The other side of a partition may ignore it. */
function isHousekeeping({ type, isUsed }: Operation): boolean {
  return type === OPERATIONS.drop || (type === OPERATIONS.renew && isUsed === true)
}

function writesEvictable({ type, class: entryClass }: Operation): boolean {
  return type === OPERATIONS.set && (entryClass === 'cache' || isSession(entryClass))
}

/**
 * Returns whether a write comes from a session store or a cache. Those read with `peek`, so the backups need not hear
 * at once that the write has committed.
 */
function isOfStore(operation: Operation): boolean {
  return writesEvictable(operation) || operation.type === OPERATIONS.renew
}
