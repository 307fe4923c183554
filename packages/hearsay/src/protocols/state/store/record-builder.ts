import { compareTimestamps, type HybridTimestamp } from '../clocks/timestamp.ts'
import type { HybridClock } from '../clocks/hybrid-clock.ts'
import type { CausalView } from './causal-view.ts'
import { type CausalDependency, MAX_DEPENDENCIES } from './dependencies.ts'
import type { StoreWrite } from './entry.ts'
import { isKey, MAX_KEY_BYTES, MAX_VERSIONS } from './record-validator.ts'
import { mergeRecords, replacedIn, applyWrite } from './merge.ts'
import type { StoreOptions } from './options.ts'
import type { ConflictPolicies } from './policies.ts'
import { hasDependencies, encodeRecord, type EncodedRecord } from './record.ts'
import type { Change, RecordTable } from './record-table.ts'
import { StoreError } from './store-error.ts'
import type { Version } from './version.ts'

/** The dependencies of a {@link RecordBuilder}. */
export interface RecordBuilderHost {
  readonly records: RecordTable
  readonly view: CausalView
  readonly policies: ConflictPolicies
  readonly options: StoreOptions
  /** The clock for plain writes, which observe everything stored. */
  readonly clock: HybridClock
  /** Creates the separate clock for session writes. */
  readonly newClock: () => HybridClock
}

/** A change made through a session. */
export interface SessionChange extends Change {
  readonly shown: EncodedRecord
}

/** Validates local writes and turns them into records. */
export class RecordBuilder {
  readonly #host: RecordBuilderHost
  /**
   * Session writes observe only the visible records, not everything stored. They need their own clock, because a write
   * is assumed to have observed all earlier writes of the same clock.
   */
  #sessionClock: HybridClock | undefined

  constructor(host: RecordBuilderHost) {
    this.#host = host
  }

  /** Builds the changes for plain writes. @throws {StoreError | RangeError} If a write is invalid. */
  buildChanges(writes: readonly StoreWrite[]): Change[] {
    for (const one of writes) this.#check(one)
    const changes: Change[] = []
    const latest = new Map<string, EncodedRecord>()
    for (const one of writes) {
      const before = latest.get(one.key) ?? this.#host.records.read(one.key)
      const after = this.#buildRecord(before, one, this.#host.clock.next(before?.versions[0]?.stamp))
      latest.set(one.key, after)
      changes.push({ key: one.key, before, after })
    }
    this.#checkCapacity(changes)
    return changes
  }

  /**
   * Builds the changes for a session's batch. Each write depends on the session's reads and on the previous write, and
   * the first depends on the last, so that all become visible together.
   * @throws {StoreError | RangeError} If a write is invalid.
   */
  buildSessionChanges(writes: readonly StoreWrite[], seen: readonly CausalDependency[]): SessionChange[] {
    for (const one of writes) this.#check(one)
    const distinct = [...new Map(writes.map((one) => [one.key, one])).values()]
    const before = distinct.map(({ key }) => this.#host.records.read(key))
    const stamps = this.#stampsAfter(before, seen, distinct.length)
    let previous = this.#lastOf(distinct, stamps)
    const changes = distinct.map((one, i) => {
      const shown = this.#buildRecord(this.#host.view.read(one.key), one, stamps[i] as HybridTimestamp, [
        ...seen,
        ...previous,
      ])
      previous = this.#host.view.dependenciesOn(one.key, shown.versions[0] as Version)
      return { key: one.key, before: before[i], after: this.#withHidden(shown), shown }
    })
    this.#checkCapacity(changes)
    return changes
  }

  #lastOf(writes: readonly StoreWrite[], stamps: readonly HybridTimestamp[]): readonly CausalDependency[] {
    const [last, stamp] = [writes.at(-1), stamps.at(-1)]
    if (last === undefined || stamp === undefined) return []
    const version = { stamp, untilMs: this.#expiryTime(last, stamp), value: last.value }
    return this.#host.view.dependenciesOn(last.key, version, true)
  }

  /** Merges in the key's hidden record, which the session did not see and must not overwrite. */
  #withHidden(shown: EncodedRecord): EncodedRecord {
    const stored = this.#host.view.hiddenRecord(shown.key)
    return stored === undefined ? shown : mergeRecords(stored, shown, this.#host.policies.retentionOf(shown.key))
  }

  /** Returns timestamps later than all dependencies, so that the timestamp order respects causality. */
  #stampsAfter(
    records: readonly (EncodedRecord | undefined)[],
    seen: readonly CausalDependency[],
    count: number,
  ): HybridTimestamp[] {
    const known = [...seen.map(({ stamp }) => stamp), ...records.flatMap((record) => record?.versions[0]?.stamp ?? [])]
    const latest = known.reduce<HybridTimestamp | undefined>(
      (a, b) => (a && compareTimestamps(a, b) > 0 ? a : b),
      undefined,
    )
    const clock = (this.#sessionClock ??= this.#host.newClock())
    return Array.from({ length: count }, (_, i) => clock.next(i === 0 ? latest : undefined))
  }

  #check({ key, value, ttlMs = 1 }: StoreWrite): void {
    if (!isKey(key))
      throw new StoreError(
        'ERR_BAD_KEY',
        `a key must be a well-formed string of 1 to ${MAX_KEY_BYTES} bytes, not ${key}`,
      )
    const maxBytes = this.#host.options.maxValueBytes
    if (value !== undefined && value.length > maxBytes)
      throw new StoreError(
        'ERR_TOO_LARGE',
        `${key}: the value has ${value.length} bytes, but at most ${maxBytes} are allowed`,
      )
    if (!(ttlMs > 0)) throw new RangeError(`${key}: ttlMs is ${ttlMs}, but must be positive`)
  }

  #checkCapacity(changes: readonly Change[]): void {
    const { records, options } = this.#host
    const more = changes.filter(({ before }) => before === undefined).length
    if (more > 0 && records.size + more > options.maxRecords)
      throw new StoreError(
        'ERR_STORE_FULL',
        `the store has ${records.size} records: adding ${more} would exceed maxRecords`,
      )
  }

  #buildRecord(
    before: EncodedRecord | undefined,
    one: StoreWrite,
    stamp: HybridTimestamp,
    dependencies?: readonly CausalDependency[],
  ): EncodedRecord {
    const { key, value, seen } = one
    const version = { stamp, untilMs: this.#expiryTime(one, stamp), value }
    const isPlain = dependencies === undefined && (before === undefined || !hasDependencies(before))
    const latest = isPlain ? version : { ...version, dependencies: this.#allDependencies(before, one, dependencies) }
    const record = applyWrite(before, key, latest, this.#host.policies.retentionOf(key), seen)
    if (record.versions.length <= MAX_VERSIONS) return encodeRecord(record)
    throw new StoreError(
      'ERR_TOO_LARGE',
      `${key} has ${MAX_VERSIONS} concurrent values: write it without "seen" to replace them`,
    )
  }

  #expiryTime({ value, ttlMs = Number.POSITIVE_INFINITY }: StoreWrite, { wallMs }: HybridTimestamp): number {
    const end = wallMs + Math.ceil(value === undefined ? this.#host.options.tombstoneMs : ttlMs)
    return Number.isSafeInteger(end) ? end : Number.POSITIVE_INFINITY
  }

  /**
   * A write inherits the dependencies of the versions that it replaces, because other records may depend on those
   * versions.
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
