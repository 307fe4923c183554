import { compareStamps, type Stamp } from '../clocks/stamp.ts'
import type { HybridClock } from '../clocks/hybrid-clock.ts'
import type { CausalView } from './causal-view.ts'
import { type Cause, MAX_CAUSES } from './causes.ts'
import type { StoreWrite } from './entry.ts'
import { isKey, MAX_KEY_BYTES } from './intake.ts'
import { join, replacedIn, write } from './join.ts'
import type { StoreOptions } from './options.ts'
import type { Policies } from './policies.ts'
import { isLinked, seal, type Sealed } from './record.ts'
import type { Change, Records } from './records.ts'
import { StoreError } from './store-error.ts'
import type { Version } from './version.ts'

/** What a {@link Writer} needs of the layer that it is part of. */
export interface WriterHost {
  readonly records: Records
  readonly view: CausalView
  readonly policies: Policies
  readonly options: StoreOptions
  /** For writes that know of all that is stored. */
  readonly clock: HybridClock
  /** Another one, for sessions. */
  readonly newClock: () => HybridClock
}

/** What a session has changed. */
export interface LinkedChange extends Change {
  readonly shown: Sealed
}

/** Turns what the application writes here into records. */
export class Writer {
  readonly #host: WriterHost
  /**
   * Of writes that know of what is shown, not of all that is stored. They have a clock of their own, because a later write
   * of one clock is taken to know of the earlier ones.
   */
  #sessionClock: HybridClock | undefined

  constructor(host: WriterHost) {
    this.#host = host
  }

  /** @throws StoreError, RangeError for a time that is none */
  changesBy(writes: readonly StoreWrite[]): Change[] {
    for (const one of writes) this.#check(one)
    const changes: Change[] = []
    const latest = new Map<string, Sealed>()
    for (const one of writes) {
      const before = latest.get(one.key) ?? this.#host.records.read(one.key)
      const after = this.#written(before, one, this.#host.clock.next(before?.versions[0]?.stamp))
      latest.set(one.key, after)
      changes.push({ key: one.key, before, after })
    }
    this.#checkRoom(changes)
    return changes
  }

  /**
   * Of a session: each write names what the session has seen, and the write before it; the first one names the last. So
   * all are shown together. @throws StoreError, RangeError for a time that is none
   */
  linkedChangesBy(writes: readonly StoreWrite[], seen: readonly Cause[]): LinkedChange[] {
    for (const one of writes) this.#check(one)
    const distinct = [...new Map(writes.map((one) => [one.key, one])).values()]
    const before = distinct.map(({ key }) => this.#host.records.read(key))
    const stamps = this.#stampsAfter(before, seen, distinct.length)
    let previous = this.#lastOf(distinct, stamps)
    const changes = distinct.map((one, i) => {
      const shown = this.#written(this.#host.view.read(one.key), one, stamps[i] as Stamp, [...seen, ...previous])
      previous = this.#host.view.namesOf(one.key, shown.versions[0] as Version)
      return { key: one.key, before: before[i], after: this.#withHidden(shown), shown }
    })
    this.#checkRoom(changes)
    return changes
  }

  #lastOf(writes: readonly StoreWrite[], stamps: readonly Stamp[]): readonly Cause[] {
    const [last, stamp] = [writes.at(-1), stamps.at(-1)]
    if (last === undefined || stamp === undefined) return []
    const version = { stamp, untilMs: this.#endOf(last, stamp), value: last.value }
    return this.#host.view.namesOf(last.key, version, true)
  }

  /** What is stored of a key stays, though the session did not see it. */
  #withHidden(shown: Sealed): Sealed {
    const stored = this.#host.view.behind(shown.key)
    return stored === undefined ? shown : join(stored, shown, this.#host.policies.keepingOf(shown.key))
  }

  /** An effect is later than its causes on every clock, so that all nodes agree on an order that respects both. */
  #stampsAfter(records: readonly (Sealed | undefined)[], seen: readonly Cause[], count: number): Stamp[] {
    const known = [...seen.map(({ stamp }) => stamp), ...records.flatMap((record) => record?.versions[0]?.stamp ?? [])]
    const latest = known.reduce<Stamp | undefined>((a, b) => (a && compareStamps(a, b) > 0 ? a : b), undefined)
    const clock = (this.#sessionClock ??= this.#host.newClock())
    return Array.from({ length: count }, (_, i) => clock.next(i === 0 ? latest : undefined))
  }

  #check({ key, value, ttlMs = 1 }: StoreWrite): void {
    if (!isKey(key)) throw new StoreError('ERR_BAD_KEY', `a key is text of 1 to ${MAX_KEY_BYTES} bytes, not ${key}`)
    const most = this.#host.options.maxValueBytes
    if (value !== undefined && value.length > most)
      throw new StoreError(
        'ERR_TOO_LARGE',
        `${key}: the value has ${value.length} bytes, but at most ${most} are allowed`,
      )
    if (!(ttlMs > 0)) throw new RangeError(`${key}: no value is there for ${ttlMs} ms`)
  }

  #checkRoom(changes: readonly Change[]): void {
    const { records, options } = this.#host
    const more = changes.filter(({ before }) => before === undefined).length
    if (more > 0 && records.size + more > options.maxRecords)
      throw new StoreError('ERR_STORE_FULL', `there are ${records.size} records: no room for ${more} more`)
  }

  #written(before: Sealed | undefined, one: StoreWrite, stamp: Stamp, causes?: readonly Cause[]): Sealed {
    const { key, value, seen } = one
    const version = { stamp, untilMs: this.#endOf(one, stamp), value }
    const isPlain = causes === undefined && (before === undefined || !isLinked(before))
    const latest = isPlain ? version : { ...version, causes: this.#allCauses(before, one, causes) }
    return seal(write(before, key, latest, this.#host.policies.keepingOf(key), seen))
  }

  #endOf({ value, ttlMs = Number.POSITIVE_INFINITY }: StoreWrite, { wallMs }: Stamp): number {
    const end = wallMs + Math.ceil(value === undefined ? this.#host.options.certificateMs : ttlMs)
    return Number.isSafeInteger(end) ? end : Number.POSITIVE_INFINITY
  }

  /** A write takes over the causes of those that it replaces: who waits for one of them must not miss these. */
  #allCauses(before: Sealed | undefined, { key, seen }: StoreWrite, own: readonly Cause[] = []): readonly Cause[] {
    const replaced = before === undefined ? [] : replacedIn(before, seen)
    const all = [...own, ...replaced.flatMap(({ causes = [] }) => causes)]
    const causes = this.#host.view.inShort(all).filter((cause) => cause.key !== key)
    if (own.length > 0 && causes.length > MAX_CAUSES)
      throw new StoreError(
        'ERR_TOO_MANY_CAUSES',
        `${key}: it follows from ${causes.length} recent writes, but at most ${MAX_CAUSES} can be named; write it through the store itself, or less often`,
      )
    return causes
  }
}
