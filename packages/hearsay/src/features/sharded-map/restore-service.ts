import { encodeUtf8, isUint8Array, sameBytes } from 'hearsay-common'
import { decodeText, encodeValue } from '../../plugin-api/codec.ts'
import { writerFor } from '../ring/index.ts'
import { FORMS, type MapRecord } from './backup-records.ts'
import { CLEARS_KEY, clearsIn, covers, kindOf, MAX_CLEARS } from './clears.ts'
import type { Holder } from './holder.ts'
import type { MapService } from './map-service.ts'
import { checkRoom } from './memory.ts'
import { digestOf } from './protocol/removals.ts'
import type { LocalShard } from './protocol/replicated-shards.ts'
import { type Dot, Entry, sizeOf, USES } from './protocol/shard-copy.ts'
import { shardOf } from './protocol/shards.ts'
import { type Baseline, OUTCOMES, type Outcome, type RestoreRequest, writeBaseline } from './restore-wire.ts'
import type { SignInRole } from './sign-ins.ts'
import { LONG_KEY_MARK } from './stored-forms.ts'
import { MAX_TTL_MS, MIN_TOMBSTONE_MS, NOTHING, REUSE_MARK } from './wire.ts'

/** Builds a key's new entry. Undefined removes the key. */
type Create = (dot: Dot) => Entry | undefined

/**
 * Applies records on the owner of their keys, and answers once all holders have the changes. A repeated request finds its
 * own writes, and skips them.
 * @throws {HearsayError} `ERR_UNAVAILABLE`, `ERR_FILE`, or the error with which the codec rejects an imported value.
 */
export async function serveRestore(
  holder: Holder,
  service: MapService,
  request: RestoreRequest,
  from: string,
): Promise<Uint8Array> {
  const { host, run } = holder.context
  const { shards, problems } = holder
  holder.tombstones.checkFailed()
  await new Promise<void>((resolve) => host.defer(resolve)) // or a restore into this node's own keys would starve its I/O
  if (holder.isClosed) return NOTHING
  host.reportLag()
  const restorer = new Restorer(holder, service, request)
  const outcomes = request.records.map(async (record): Promise<Outcome> => {
    const id = shardOf(record.key)
    const shard = run(() => (request.needsMerge && !shards.hasMergedWith(from, id) ? undefined : shards.open(id)))
    if (shard === undefined && shards.isOverdue && shards.availabilityOf(id) === 'unavailable')
      throw problems.unavailable()
    if (shard === undefined) return 'retry'
    const outcome = restorer.apply(shard, record)
    const isCommitted = !shard.hasPending || (await new Promise((resolve) => shard.afterPending(resolve)))
    return isCommitted ? outcome : 'retry'
  })
  const codes = (await Promise.all(outcomes)).map((outcome) => OUTCOMES.indexOf(outcome))
  const writer = writerFor(service.codecName)
  writeBaseline(writer, restorer.baseline)
  writer.raw(Uint8Array.from(codes))
  return writer.toBytes()
}

/** Decides what each record of a request changes. README.md explains the rules. */
class Restorer {
  /** The answer to a receipt. */
  baseline: Baseline | undefined
  readonly #holder: Holder
  readonly #service: MapService
  readonly #request: RestoreRequest
  readonly #now: number

  constructor(holder: Holder, service: MapService, request: RestoreRequest) {
    this.#holder = holder
    this.#service = service
    this.#request = request
    this.#now = holder.context.host.elapsed()
  }

  apply(shard: LocalShard, record: MapRecord): Outcome {
    const found = shard.get(record.key)
    if (found === undefined && shard.lastWrite(record.key) !== undefined) return 'retry' // a log gets it at its commit
    if (record.form === FORMS.receipt) return this.#acknowledge(shard, record.key, found)
    if (found?.isFinal === true) return record.form < FORMS.logout ? 'superseded' : 'skipped'
    if (record.expiresAt <= this.#request.sentAt) return 'skipped'
    const current = found?.isTombstone === false && found.expiresAt > this.#now ? found : undefined
    if (record.form === FORMS.logout) return this.#logOut(shard, record, current)
    if (record.form === FORMS.deleted) return this.#delete(shard, record, current)
    if (current !== undefined && !isOlder(current, shard, record)) return this.#replace(shard, record, current)
    const value = this.#encode(record)
    const { overwrites, isForced, baseline } = this.#request
    const isWanted = overwrites && this.#roleOf(record, value) === undefined
    const fate = isWanted || current !== undefined ? 'lost' : this.#fateOf(shard, record, found)
    if (fate === 'removed') return 'superseded'
    // The write would win against whatever the other side of a partition has done to the key.
    const mayConflict = !isWanted && baseline !== undefined && this.#holder.tombstones.hasOtherSide
    if ((fate === 'uncertain' || mayConflict) && !isForced) return 'uncertain'
    return this.#set(shard, record, value, current === undefined ? 'added' : 'replaced')
  }

  /**
   * Returns why the map lacks a record's key.
   * @param found - The key's tombstone or expired entry, which a log has yet to get.
   */
  #fateOf(shard: LocalShard, record: MapRecord, found: Entry | undefined): 'removed' | 'lost' | 'uncertain' {
    const { baseline, sentAt } = this.#request
    const { key, version, previous } = record
    if (previous !== undefined && previous.expiresAt > sentAt) return 'removed'
    if (baseline === undefined) return 'lost'
    const { deletions, expiries } = shard.copy
    const deletedAt = Math.max(deletions?.versionOf(key) ?? 0, found?.isTombstone === true ? found.version : 0)
    // An import's source may have renewed a key whose copy has expired here, so only deletions count.
    if (version === 0)
      return deletedAt > 0 ? 'removed' : (deletions?.horizon ?? 0) < baseline.since ? 'lost' : 'uncertain'
    const names = [key, ...this.#unhashedKeyOf(record)]
    const clears = baseline.clears
      .filter((clear) => names.some((name) => covers(clear, kindOf(record), name)))
      .map((clear) => clear.version)
    const removedAt = Math.max(deletedAt, expiries?.versionOf(key) ?? 0, found?.version ?? 0, ...clears)
    const forgottenClear = baseline.clears[MAX_CLEARS - 1]?.version ?? 0
    const horizon = Math.max(deletions?.horizon ?? 0, expiries?.horizon ?? 0, forgottenClear)
    if (isOfHistory(shard, record)) {
      if (removedAt < version && horizon < version) return 'lost'
      return removedAt >= version || hasHeld(shard, record) ? 'removed' : 'uncertain'
    }
    // Only wall clocks order two histories, and a wrong one must not bring a key back.
    if (removedAt + horizon === 0) return 'lost'
    return removedAt >= baseline.since ? 'removed' : 'uncertain'
  }

  /** An adapter that has to hash a key stores the original before the value. */
  #unhashedKeyOf({ key, value }: MapRecord): string[] {
    const stored = key.includes(LONG_KEY_MARK) ? this.#service.decode(value) : undefined
    return Array.isArray(stored) && typeof stored[0] === 'string' ? [stored[0]] : []
  }

  /** Finds the baseline. The first import from a source leaves a receipt, whose version is the baseline of later ones. */
  #acknowledge(shard: LocalShard, key: string, found: Entry | undefined): Outcome {
    if (key.startsWith(CLEARS_KEY)) {
      const ageMs = Math.max(0, this.#request.sentAt - this.#request.createdAt)
      const since = Math.max(1, this.#holder.shards.time - 1000 * (ageMs + 1))
      this.baseline = { since, clears: clearsIn(shard).slice(0, MAX_CLEARS) }
      return 'skipped'
    }
    this.baseline = { since: found?.isReceipt === true ? found.version : Number.MAX_SAFE_INTEGER, clears: [] }
    if (found !== undefined) return 'skipped'
    return this.#write(shard, key, (dot) => new Entry(dot, undefined, Infinity), 'skipped')
  }

  #replace(shard: LocalShard, record: MapRecord, current: Entry): Outcome {
    const value = this.#encode(record)
    const isSame = sameBytes(value, current.value as Uint8Array)
    // A session that has changed may have been logged out by `regenerate()`, or by removing its user.
    const currentRole = (): SignInRole | undefined => this.#service.roleOf(record.key, current)
    const mayOverwrite = this.#request.overwrites && (this.#roleOf(record, value) ?? currentRole()) === undefined
    if (!mayOverwrite && !this.#isAsImported(record, current)) return isSame ? 'skipped' : 'superseded'
    const isRenewedHere = isSame && currentRole() === 'session' && current.expiresAt >= this.#expiryOf(record)
    return isRenewedHere ? 'skipped' : this.#set(shard, record, value, isSame ? 'rewritten' : 'replaced')
  }

  #logOut(shard: LocalShard, record: MapRecord, current: Entry | undefined): Outcome {
    const { shards } = this.#holder
    const isReused = (entry: Entry): boolean => String(this.#decode(entry)).startsWith(REUSE_MARK)
    const isSession = (entry: Entry): boolean =>
      entry.isEvictable || this.#service.signInRoleOf(record.key, entry.value) === 'session'
    const isLater = (entry: Entry): boolean => entry.version > record.version && hasHeld(shard, record)
    if (current !== undefined && (!isSession(current) || isLater(current) || isReused(current))) return 'skipped'
    // A tombstone would displace a newer one, so only the shard's log gets this logout.
    if (current === undefined && shards.local.tombstones >= shards.account.maxTombstones)
      return this.#write(shard, record.key, () => undefined, 'skipped')
    const expiresAt = Math.max(this.#expiryOf(record), current?.expiresAt ?? 0, this.#now + MIN_TOMBSTONE_MS)
    const create: Create = (dot) => new Entry(dot, null, expiresAt)
    return this.#write(shard, record.key, create, current === undefined ? 'skipped' : 'deleted')
  }

  #delete(shard: LocalShard, record: MapRecord, current: Entry | undefined): Outcome {
    if (current === undefined) return 'skipped'
    if (!this.#isAsImported(record, current)) return 'superseded'
    return this.#write(shard, record.key, (dot) => this.#holder.tombstones.create(dot), 'deleted')
  }

  #set(shard: LocalShard, record: MapRecord, value: Uint8Array, outcome: Outcome): Outcome {
    const create: Create = (dot) => new Entry(dot, value, this.#expiryOf(record), record.use, this.#now)
    return this.#write(shard, record.key, create, outcome)
  }

  #write(shard: LocalShard, key: string, create: Create, outcome: Outcome): Outcome {
    const { shards, context } = this.#holder
    const stamp = shards.nextStamp(shard)
    const entry = create(stamp)
    const refusal = checkRoom(this.#holder, shard, key, entry)
    if (refusal !== undefined) return refusal.code === 'ERR_BUSY' ? 'retry' : 'full'
    if (entry?.isEvictable === true && this.#wouldEvict(entry, sizeOf(key, entry) - sizeOf(key, shard.get(key))))
      return 'full'
    if (this.#request.isDryRun) return outcome
    this.#service.assertStorable(shard)
    context.run(() => {
      shards.write(shard, { ...stamp, entries: [[key, entry]], result: undefined })
      if (entry?.isTombstone === true) shards.eviction.limitTombstones(shards.account.maxTombstones, 0)
    })
    return outcome
  }

  /** An ordinary write makes room by evicting other entries, but a restored session must not displace a live one. */
  #wouldEvict({ use }: Entry, growth: number): boolean {
    const { shards, purpose } = this.#holder
    const pool = use === USES.used && purpose !== 'cache' ? 'sessions' : 'spare'
    return growth > 0 && shards.account.exceeds(pool, shards.pending.bytes + growth)
  }

  #roleOf({ key, use }: MapRecord, value: Uint8Array): SignInRole | undefined {
    return this.#service.roleOf(key, { use, value })
  }

  /** Returns whether a key still has the value that the record's import has given it before. */
  #isAsImported({ previous }: MapRecord, current: Entry): boolean {
    if (previous === undefined) return false
    const value = this.#decode(current)
    if (isUint8Array(value)) return digestOf(value) === previous.digest
    const texts = [typeof value === 'string' ? value : undefined, toJson(value)]
    return texts.some((text) => text !== undefined && digestOf(encodeUtf8(text)) === previous.digest)
  }

  #expiryOf({ expiresAt }: MapRecord): number {
    const ttlMs = expiresAt - this.#request.sentAt
    return ttlMs > MAX_TTL_MS ? Infinity : this.#now + ttlMs
  }

  #encode({ form, value }: MapRecord): Uint8Array {
    if (form === FORMS.encoded) return value
    const given = form === FORMS.bytes ? value : decodeText(value)
    return encodeValue(this.#service.codec, form === FORMS.json ? JSON.parse(given as string) : given).slice()
  }

  #decode(entry: Entry): unknown {
    return this.#service.decode(entry.value as Uint8Array)
  }
}

/** Returns whether a record was read from this shard, and not from one that has since been lost. */
function isOfHistory({ copy }: LocalShard, { origin }: MapRecord): boolean {
  return origin > 0 && origin === copy.origin
}

/** Returns whether the shard has had the record's write, which an older directory may lack. */
function hasHeld(shard: LocalShard, record: MapRecord): boolean {
  return isOfHistory(shard, record) && shard.copy.mayHaveSeen(record.version)
}

/** Returns whether the record has replaced an entry in the shard's own history, which an older directory has undone. */
function isOlder(entry: Entry, shard: LocalShard, record: MapRecord): boolean {
  return isOfHistory(shard, record) && entry.version < record.version
}

/** Returns undefined for a value that JSON cannot represent, which no import has written. */
function toJson(value: unknown): string | undefined {
  try {
    return JSON.stringify(value)
  } catch {
    return undefined
  }
}
