import { RecentMap } from '../../../base/recent-map.ts'
import { compareStamps, type Stamp } from '../clocks/stamp.ts'
import { type Cause, distinctCauses, placeOf } from './causes.ts'
import { isLinked, type Sealed, type StoreRecord } from './record.ts'
import type { Change, Records } from './records.ts'
import { covers, type Version } from './version.ts'

/** Places of writes that were found to be shown, so that nobody looks again: some 2 MB. Our choice. */
const MAX_FOUND = 10_000

/** A record that is stored, but not shown as it is: something that it follows from is not here yet. */
interface Veiled {
  /** What is seen instead; the stored one itself as soon as it can be. */
  shown: Sealed | undefined
  readonly stored: Sealed
  /** What is not here; undefined while that is being found out. */
  missing: Cause | undefined
}

/** What a {@link CausalView} needs to know. */
export interface CausalViewOptions {
  /** The time of day, ms since 1970. */
  readonly wallMs: () => number
  /** Older causes count as known. */
  readonly causalMs: number
}

/**
 * What sessions see of the records: never an effect without its causes. A record whose causes are not all shown is veiled,
 * and what was there before is seen instead (Lloyd, Freedman, Kaminsky, Andersen, "Don't settle for eventual", SOSP 2011).
 * Records that follow from one another are unveiled together.
 */
export class CausalView {
  readonly #records: Records
  readonly #options: CausalViewOptions
  readonly #veiled = new Map<string, Veiled>()
  /** By the key of what is missing: what waits for it. */
  readonly #waiting = new Map<string, Set<string>>()
  /** The latest write of a key by a clock that was found to be shown. What was shown once stays known. */
  readonly #found = new RecentMap<string, Stamp>(MAX_FOUND)

  /** @param linked keys of records that may have causes */
  constructor(records: Records, options: CausalViewOptions, linked: readonly string[]) {
    this.#records = records
    this.#options = options
    for (const key of linked) {
      const stored = records.read(key)
      const isRecent = causesOf(stored).some((cause) => !this.isOld(cause))
      if (stored !== undefined && isRecent) this.#veiled.set(key, { shown: undefined, stored, missing: undefined })
    }
    this.#lookAgain(linked)
  }

  /** What is seen of a key. */
  read(key: string): Sealed | undefined {
    const veiled = this.#veiled.get(key)
    return veiled === undefined ? this.#records.read(key) : veiled.shown
  }

  /** What is stored of a key, if that is not what is seen. */
  behind(key: string): Sealed | undefined {
    return this.#veiled.get(key)?.stored
  }

  /** Whether a write is shown, or one that has replaced it. */
  has(cause: Cause): boolean {
    const found = this.#found.get(placeOf(cause))
    if (this.isOld(cause) || (found !== undefined && compareStamps(found, cause.stamp) >= 0)) return true
    const record = this.read(cause.key)
    if (record !== undefined && isIn(record, cause)) this.#found.set(placeOf(cause), cause.stamp)
    if (record !== undefined) return isIn(record, cause)
    return cause.untilMs <= this.#options.wallMs() || this.#records.isDamaged(cause.key)
  }

  /**
   * How a write is named as a cause. One that may be gone before others hear of what follows from it brings its own
   * causes along.
   * @param keepsAll whether the key keeps all values that did not know of each other, so that no other one will do
   */
  namesOf(key: string, { stamp, untilMs, causes }: Version, keepsAll = false): readonly Cause[] {
    const isExact = keepsAll || causes !== undefined
    if (untilMs >= stamp.wallMs + this.#options.causalMs)
      return [{ key, stamp, untilMs: Number.POSITIVE_INFINITY, isExact }]
    return [{ key, stamp, untilMs, isExact }, ...(causes ?? [])]
  }

  /**
   * Fewer causes that say as much: none that is old, and of a key with several what is shown of it, which has taken them
   * all in.
   */
  inShort(causes: readonly Cause[]): readonly Cause[] {
    const byKey = new Map<string, Cause[]>()
    for (const cause of distinctCauses(causes)) {
      const some = byKey.get(cause.key) ?? []
      if (!this.isOld(cause)) byKey.set(cause.key, [...some, cause])
    }
    return distinctCauses([...byKey].flatMap(([key, some]) => (some.length > 1 ? this.#standingFor(key, some) : some)))
  }

  /** Whether a cause counts no more. */
  isOld({ stamp }: Pick<Cause, 'stamp'>): boolean {
    return stamp.wallMs < this.#options.wallMs() - this.#options.causalMs
  }

  /** Hears of changes before they are stored. */
  onChanges(changes: readonly Change[]): void {
    const isPlain = ({ after }: Change): boolean => after === undefined || !isLinked(after)
    if (this.#veiled.size === 0 && changes.every(isPlain)) return
    for (const change of changes) this.#veil(change)
    this.#lookAgain(changes.map(({ key }) => key))
  }

  /** Time has passed: what is missing may count no more. */
  onTime(): void {
    const late = [...this.#veiled.values()].flatMap(({ missing }) => (missing && this.has(missing) ? missing.key : []))
    if (late.length > 0) this.#lookAgain(late)
  }

  #standingFor(key: string, causes: readonly Cause[]): readonly Cause[] {
    const record = this.read(key)
    const isFit = causes.every((cause) => cause.isExact && record !== undefined && isIn(record, cause))
    const standing = record?.versions ?? []
    if (!isFit || standing.length >= causes.length || standing.some((one) => one.causes === undefined)) return causes
    return standing.flatMap((version) => this.namesOf(key, version))
  }

  #veil({ key, before, after, shown }: Change): void {
    const known = this.#veiled.get(key)
    if (after === undefined) this.#veiled.delete(key)
    else this.#veiled.set(key, { shown: shown ?? (known ? known.shown : before), stored: after, missing: undefined })
  }

  /** @param changed keys of which more is known; what waits for them may wait no more */
  #lookAgain(changed: readonly string[]): void {
    const keys = new Set(changed)
    for (const key of changed) {
      for (const waiting of this.#waiting.get(key) ?? []) keys.add(waiting)
      this.#waiting.delete(key)
    }
    for (const key of keys) {
      const veiled = this.#veiled.get(key)
      if (veiled !== undefined) veiled.missing = undefined
    }
    for (const key of keys) this.#unveil(key)
    for (const key of keys) {
      const veiled = this.#veiled.get(key)
      if (veiled !== undefined && veiled.shown === veiled.stored) this.#veiled.delete(key)
    }
  }

  /** Shows a record, together with those that it follows from, unless something is missing. */
  #unveil(key: string): void {
    const group = new Set([key])
    for (const one of group) {
      for (const cause of causesOf(this.#veiled.get(one)?.stored)) {
        if (this.has(cause)) continue
        const veiled = this.#veiled.get(cause.key)
        const missing = veiled !== undefined && isIn(veiled.stored, cause) ? veiled.missing : cause
        if (missing !== undefined) return this.#wait(key, missing)
        group.add(cause.key) // and so is looked at in its turn
      }
    }
    for (const one of group) {
      const veiled = this.#veiled.get(one)
      if (veiled !== undefined) veiled.shown = veiled.stored
    }
  }

  #wait(key: string, missing: Cause): void {
    const veiled = this.#veiled.get(key)
    if (veiled === undefined) return
    veiled.missing = missing
    const waiting = this.#waiting.get(missing.key)
    if (waiting === undefined) this.#waiting.set(missing.key, new Set([key]))
    else waiting.add(key)
  }
}

function causesOf(record: StoreRecord | undefined): readonly Cause[] {
  return record?.versions.flatMap(({ causes = [] }) => causes) ?? []
}

/** Whether a record says all that a write says. */
function isIn({ versions, seen }: StoreRecord, { stamp, isExact }: Cause): boolean {
  const [latest] = versions
  return covers(seen, stamp) || (!isExact && latest !== undefined && compareStamps(latest.stamp, stamp) >= 0)
}
