import { compareStamps, type Stamp } from '../clocks/stamp.ts'
import { compareValues } from '../encoding/plain-value.ts'
import { areEqual } from '../reconcile/words.ts'
import { isLinked, seal, type Sealed, type StoreRecord } from './record.ts'
import { compareVersions, covers, latestByClock, type Version } from './version.ts'

/** What becomes of writes that did not know of each other: the latest wins, or all are kept. */
export type Keeping = 'latest' | 'all'

/**
 * All that two records of a key say. The order in which records are joined makes no difference, so nodes that have heard
 * of the same writes have the same bytes.
 * @returns one of the two if it says all that the other does
 */
export function join(ours: Sealed, theirs: Sealed, keeping: Keeping): Sealed {
  if (areEqual(ours.id, theirs.id)) return ours
  const isPlain = keeping === 'latest' && !isLinked(ours) && !isLinked(theirs)
  if (isPlain) return compareRecords(ours, theirs) >= 0 ? ours : theirs
  const versions = distinct([...standing(ours, theirs), ...standing(theirs, ours)])
  const joined = seal(recordOf(ours.key, versions, [ours, theirs], keeping))
  return [ours, theirs].find(({ id }) => areEqual(id, joined.id)) ?? joined
}

/**
 * A record with one more write.
 * @param latest later than all that is there
 * @param seen what its writer knew of, and means to replace: by default all that is there
 */
export function write(
  before: StoreRecord | undefined,
  key: string,
  latest: Version,
  keeping: Keeping,
  seen: readonly Stamp[] = before?.seen ?? [],
): StoreRecord {
  if (before === undefined) return { key, versions: [latest], seen: [latest.stamp] }
  const others = before.versions.filter(({ stamp }) => !covers(seen, stamp))
  return recordOf(key, [latest, ...others], [before], keeping)
}

/** What a write replaces whose writer knew of `seen`: by default all that is there. */
export function replacedIn(before: StoreRecord, seen: readonly Stamp[] = before.seen): Version[] {
  return before.versions.filter(({ stamp }) => covers(seen, stamp))
}

/** @param versions the latest first; @param sources records whose writes are known by it */
function recordOf(
  key: string,
  versions: readonly Version[],
  sources: readonly StoreRecord[],
  keeping: Keeping,
): StoreRecord {
  const kept = keeping === 'all' ? versions : withRemains(versions)
  const known = sources.flatMap((source) => (keeping === 'all' ? source.seen : linkedIn(source)))
  return { key, versions: kept, seen: latestByClock([...kept.map(({ stamp }) => stamp), ...known]) }
}

/**
 * Where the latest version alone is kept, the others leave what they follow from, until a write has replaced them
 * knowingly: who waits for one of them must not miss its causes.
 */
function withRemains([latest, ...others]: readonly Version[]): Version[] {
  const remains = others.flatMap(({ stamp, causes }) =>
    causes === undefined ? [] : { stamp, untilMs: stamp.wallMs + 1, value: undefined, causes },
  )
  return latest === undefined ? remains : [latest, ...remains]
}

/** Writes without causes leave no trace where only the latest is kept. */
function linkedIn({ versions, seen }: StoreRecord): Stamp[] {
  if (!isLinked({ versions })) return []
  const isPlain = (stamp: Stamp): boolean =>
    versions.some((version) => version.causes === undefined && compareStamps(version.stamp, stamp) === 0)
  return seen.filter((stamp) => !isPlain(stamp))
}

/** Of equal latest versions the records' ids decide: nodes may have kept all before, or do so elsewhere. */
function compareRecords(a: Sealed, b: Sealed): number {
  return compareVersions(a.versions[0] as Version, b.versions[0] as Version) || compareValues(a.id, b.id)
}

/** The versions of one record that the other has not replaced. */
function standing(record: Sealed, other: Sealed): Version[] {
  const isThere = ({ stamp }: Version): boolean =>
    other.versions.some((version) => compareStamps(version.stamp, stamp) === 0)
  return record.versions.filter((version) => isThere(version) || !covers(other.seen, version.stamp))
}

/** Each write once, the latest first; what is there twice may have been given another end. */
function distinct(versions: readonly Version[]): Version[] {
  const sorted = [...versions].sort((a, b) => compareVersions(b, a))
  return sorted.filter(({ stamp }, i) => i === 0 || compareStamps((sorted[i - 1] as Version).stamp, stamp) !== 0)
}
