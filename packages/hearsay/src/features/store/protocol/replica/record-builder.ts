import { invariant } from '../../../../core/invariant.ts'
import { HybridClock } from '../../../../replication/clocks/hybrid-clock.ts'
import { compareTimestamps, type HybridTimestamp } from '../../../../replication/clocks/timestamp.ts'
import type { CausalView } from './causal-view.ts'
import { ChangeList } from './change-list.ts'
import { type CausalDependency, MAX_DEPENDENCIES } from './dependencies.ts'
import type { StoreWrite } from './entry.ts'
import { isKey, MAX_KEY_BYTES } from './keys.ts'
import { mergeRecords, replacedIn, applyWrite } from './merge.ts'
import { MAX_RECORD_BYTES, type StoreOptions } from './options.ts'
import type { ConflictPolicies } from './policies.ts'
import type { RecordSignatures } from './record-signatures.ts'
import type { Change, RecordTable } from './record-table.ts'
import { encodeRecord, type EncodedRecord, hasDependencies, hasValue, latestStamp, MAX_VERSIONS } from './record.ts'
import { StoreError } from './store-error.ts'
import type { Version } from './version.ts'

/** The dependencies of a {@link RecordBuilder}. */
export interface RecordBuilderHost {
  readonly records: RecordTable
  readonly view: CausalView
  readonly policies: ConflictPolicies
  readonly options: StoreOptions
  readonly wallMs: () => number
  readonly random: () => number
  readonly signatures: RecordSignatures | undefined
}

/** A change made through a session. */
export interface SessionChange extends Change {
  readonly shown: EncodedRecord
}

/** Validates local writes and turns them into records. */
export class RecordBuilder {
  readonly #host: RecordBuilderHost
  readonly #clock: WriteClock
  /**
   * The clock for session writes. Merging assumes that a write has seen all earlier writes from the same clock. A
   * session might not have seen this node's other writes, so sessions need their own clock.
   */
  readonly #sessionClock: WriteClock

  constructor(host: RecordBuilderHost) {
    const { wallMs, options, random } = host
    this.#host = host
    this.#clock = new WriteClock(wallMs, options.maxClockSkewMs, random)
    this.#sessionClock = new WriteClock(wallMs, options.maxClockSkewMs, random)
  }

  /** Builds the changes for plain writes. @throws {StoreError | RangeError} If a write is invalid. */
  buildChanges(writes: readonly StoreWrite[]): Change[] {
    for (const one of writes) this.#check(one)
    const byKey = new ChangeList()
    for (const one of writes) {
      const { key } = one
      const current = byKey.get(key)?.after ?? this.#host.records.read(key)
      const after = this.#buildRecord(current, one, this.#clock.next(current && latestStamp(current)))
      const wins = current === undefined || compareTimestamps(latestStamp(after), latestStamp(current)) > 0
      invariant(wins, 'a local write is later than the record that it replaces')
      byKey.set(key, current, after)
    }
    const { changes } = byKey
    this.#checkCapacity(changes)
    const signed = this.#host.signatures?.sign(changes.map(({ after }) => after as EncodedRecord))
    return signed === undefined ? changes : changes.map((change, i) => ({ ...change, after: signed[i] }))
  }

  /**
   * Builds the changes for a session's batch. Each write depends on the session's reads and on the previous write. The
   * first write also depends on the last one. Because of this cycle, all of the writes become visible at the same time.
   * @throws {StoreError | RangeError} If a write is invalid.
   */
  buildSessionChanges(writes: readonly StoreWrite[], seen: readonly CausalDependency[]): SessionChange[] {
    for (const one of writes) this.#check(one)
    const distinct = [...new Map(writes.map((one) => [one.key, one])).values()]
    const before = distinct.map(({ key }) => this.#host.records.read(key))
    const stamps = this.#stampsAfter(before, seen, distinct.length)
    let previous = this.#lastOf(distinct, stamps)
    const built = distinct.map((one, i) => {
      const shown = this.#buildRecord(this.#host.view.read(one.key), one, stamps[i] as HybridTimestamp, [
        ...seen,
        ...previous,
      ])
      previous = this.#host.view.dependenciesOn(one.key, shown.versions[0] as Version)
      return shown
    })
    const records = this.#host.signatures?.sign(built) ?? built
    const changes = records.map((shown, i) => ({
      key: shown.key,
      before: before[i],
      after: this.#withHidden(shown),
      shown,
    }))
    this.#checkCapacity(changes)
    return changes
  }

  #lastOf(writes: readonly StoreWrite[], stamps: readonly HybridTimestamp[]): readonly CausalDependency[] {
    const last = writes.at(-1)
    const stamp = stamps.at(-1)
    if (last === undefined || stamp === undefined) return []
    const version = { stamp, untilMs: this.#expiryTime(last), value: last.value }
    return this.#host.view.dependenciesOn(last.key, version, true)
  }

  /**
   * Merges a session's write with the key's stored record, if that record is still hidden from sessions. A write must
   * not replace a record that the session could not see.
   */
  #withHidden(shown: EncodedRecord): EncodedRecord {
    const stored = this.#host.view.hiddenRecord(shown.key)
    return stored === undefined ? shown : mergeRecords(stored, shown)
  }

  /** Returns timestamps later than all dependencies, so that the timestamp order respects causality. */
  #stampsAfter(
    records: readonly (EncodedRecord | undefined)[],
    seen: readonly CausalDependency[],
    count: number,
  ): HybridTimestamp[] {
    const known = [...seen.map(({ stamp }) => stamp), ...records.flatMap((record) => record?.versions[0]?.stamp ?? [])]
    let latest = known.reduce<HybridTimestamp | undefined>(
      (a, b) => (a && compareTimestamps(a, b) > 0 ? a : b),
      undefined,
    )
    return Array.from({ length: count }, () => (latest = this.#sessionClock.next(latest)))
  }

  #check({ key, value, ttlMs = 1 }: StoreWrite): void {
    if (!isKey(key))
      throw new StoreError(
        'ERR_BAD_KEY',
        `a key must be a well-formed string of 1 to ${MAX_KEY_BYTES} bytes that does not start with U+0000, not ${JSON.stringify(key.slice(0, 100))}`,
      )
    const maxBytes = this.#host.options.maxValueBytes
    if (value !== undefined && value.length > maxBytes)
      throw new StoreError(
        'ERR_TOO_LARGE',
        `${key}: the value has ${value.length} bytes, but at most ${maxBytes} are allowed (maxValueBytes)`,
      )
    if (!(ttlMs > 0)) throw new RangeError(`${key}: ttlMs is ${ttlMs}, but must be positive`)
  }

  #checkCapacity(changes: readonly Change[]): void {
    const { records, options } = this.#host
    let more = 0
    for (const { before, after } of changes)
      more += Number(after !== undefined && hasValue(after)) - Number(before !== undefined && hasValue(before))
    if (more <= 0 || records.totals.live + more <= options.maxKeys) return
    throw new StoreError(
      'ERR_STORE_FULL',
      `the store has ${records.totals.live} keys: adding ${more} would exceed maxKeys (${options.maxKeys})`,
    )
  }

  #buildRecord(
    before: EncodedRecord | undefined,
    one: StoreWrite,
    stamp: HybridTimestamp,
    dependencies?: readonly CausalDependency[],
  ): EncodedRecord {
    const { key, value, seen } = one
    const isPlain = dependencies === undefined && (before === undefined || !hasDependencies(before))
    const all = isPlain ? undefined : this.#allDependencies(before, one, dependencies)
    const latest = {
      stamp,
      untilMs: this.#expiryTime(one),
      value,
      origin: value && originOf(before),
      dependencies: all,
    }
    const keepsAll = this.#host.policies.keepsAll(key)
    const replaced = keepsAll || !before?.keepsAll ? seen : undefined
    const record =
      this.#host.signatures?.applyWrite(before, key, latest, keepsAll, replaced) ??
      applyWrite(before, key, latest, keepsAll, replaced)
    const encoded = record.versions.length <= MAX_VERSIONS ? encodeRecord(record) : undefined
    if (encoded !== undefined && encoded.bytes.length <= MAX_RECORD_BYTES) return encoded
    throw new StoreError(
      'ERR_TOO_LARGE',
      `${key} would have more than ${MAX_VERSIONS} concurrent values, or more than ${MAX_RECORD_BYTES} bytes of them: write it without "seen" to replace them`,
    )
  }

  #expiryTime({ value, ttlMs }: StoreWrite): number {
    if (value === undefined || ttlMs === undefined) return Number.POSITIVE_INFINITY
    const end = this.#host.wallMs() + Math.ceil(ttlMs)
    return Number.isSafeInteger(end) ? end : Number.POSITIVE_INFINITY
  }

  /**
   * Returns a write's own dependencies, plus the dependencies of the versions that it replaces. The write must not
   * become visible before any of these dependencies.
   */
  #allDependencies(
    before: EncodedRecord | undefined,
    { key, seen }: StoreWrite,
    own: readonly CausalDependency[] = [],
  ): readonly CausalDependency[] {
    const replaced = before === undefined ? [] : replacedIn(before, seen)
    const all = [...own, ...replaced.flatMap(({ dependencies = [] }) => dependencies)]
    const dependencies = this.#host.view.compact(all).filter((dependency) => dependency.key !== key)
    if (own.length > 0 && dependencies.length > MAX_DEPENDENCIES)
      throw new StoreError(
        'ERR_TOO_MANY_DEPENDENCIES',
        `${key}: the write depends on ${dependencies.length} recent writes, but at most ${MAX_DEPENDENCIES} are allowed; write the key without a session, or less often`,
      )
    return dependencies
  }
}

/** Returns the timestamp of the write that created the key, or undefined if the key has no value. */
function originOf(record: EncodedRecord | undefined): HybridTimestamp | undefined {
  const latest = record?.versions[0]
  return latest?.value === undefined ? undefined : (latest.origin ?? latest.stamp)
}

/**
 * Issues the timestamps of local writes. The deletion history requires that timestamps with the same clock id always
 * increase. This class therefore switches to a new id if the wall clock is set back. It also uses a separate id for a
 * write to a key whose current timestamp is in the future.
 */
class WriteClock {
  readonly #wallMs: () => number
  readonly #maxAheadMs: number
  readonly #random: () => number
  #regular: HybridClock | undefined
  #forFutureKeys: HybridClock | undefined
  #lastMs = 0

  constructor(wallMs: () => number, maxAheadMs: number, random: () => number) {
    this.#wallMs = wallMs
    this.#maxAheadMs = maxAheadMs
    this.#random = random
  }

  /** Returns a timestamp that is later than `after`. */
  next(after: HybridTimestamp | undefined): HybridTimestamp {
    const maxMs = this.#wallMs() + this.#maxAheadMs
    if (after !== undefined && after.wallMs > maxMs) return (this.#forFutureKeys ??= this.#create()).next(after)
    if (this.#regular === undefined || this.#lastMs > maxMs) this.#regular = this.#create()
    const stamp = this.#regular.next(after)
    this.#lastMs = stamp.wallMs
    return stamp
  }

  #create(): HybridClock {
    return new HybridClock(this.#wallMs, { node: this.#random(), maxAheadMs: this.#maxAheadMs })
  }
}
