import { compareTimestamps, type HybridTimestamp } from '../clocks/timestamp.ts'
import { compareValues } from '../encoding/plain-value.ts'
import { areEqual } from '../reconcile/words.ts'
import { hasDependencies, encodeRecord, type EncodedRecord, type StoreRecord } from './record.ts'
import { compareVersions, covers, latestByClock, type Version } from './version.ts'

/** Which of several concurrent writes a record retains. */
export type VersionRetention = 'latest' | 'all'

/**
 * Merges two records of the same key. The result is independent of merge order, so nodes that have received the same
 * writes store the same bytes.
 * @returns One of the arguments itself if it already includes the other.
 */
export function mergeRecords(ours: EncodedRecord, theirs: EncodedRecord, retention: VersionRetention): EncodedRecord {
  if (areEqual(ours.id, theirs.id)) return ours
  const isPlain = retention === 'latest' && !hasDependencies(ours) && !hasDependencies(theirs)
  if (isPlain) return compareRecords(ours, theirs) >= 0 ? ours : theirs
  const versions = distinct([...survivingVersions(ours, theirs), ...survivingVersions(theirs, ours)])
  const joined = encodeRecord(recordOf(ours.key, versions, [ours, theirs], retention))
  return [ours, theirs].find(({ id }) => areEqual(id, joined.id)) ?? joined
}

/**
 * Returns a record with one more write.
 * @param latest - The new version, which must be later than all existing ones.
 * @param seen - The writes that it replaces. Default: all existing ones.
 */
export function applyWrite(
  before: StoreRecord | undefined,
  key: string,
  latest: Version,
  retention: VersionRetention,
  seen: readonly HybridTimestamp[] = before?.seen ?? [],
): StoreRecord {
  if (before === undefined) return { key, versions: [latest], seen: [latest.stamp] }
  const others = before.versions.filter(({ stamp }) => !covers(seen, stamp))
  return recordOf(key, [latest, ...others], [before], retention)
}

/** Returns the versions that a write with the causal context `seen` replaces. Default: all of them. */
export function replacedIn(before: StoreRecord, seen: readonly HybridTimestamp[] = before.seen): Version[] {
  return before.versions.filter(({ stamp }) => covers(seen, stamp))
}

/** Builds a record from `versions`, newest first. Its causal context also covers the writes in `sources`. */
function recordOf(
  key: string,
  versions: readonly Version[],
  sources: readonly StoreRecord[],
  retention: VersionRetention,
): StoreRecord {
  const kept = retention === 'all' ? versions : withStubs(versions)
  const known = sources.flatMap((source) => (retention === 'all' ? source.seen : retainedContext(source)))
  return { key, versions: kept, seen: latestByClock([...kept.map(({ stamp }) => stamp), ...known]) }
}

/**
 * Under last-writer-wins, keeps losing versions as valueless stubs that carry their dependencies, until a write that
 * has observed them replaces them. A record that depends on a losing version must still wait for those dependencies.
 */
function withStubs([latest, ...others]: readonly Version[]): Version[] {
  const stubs = others.flatMap(({ stamp, dependencies }) =>
    dependencies === undefined ? [] : { stamp, untilMs: stamp.wallMs + 1, value: undefined, dependencies },
  )
  return latest === undefined ? stubs : [latest, ...stubs]
}

/** Returns the causal context to keep under last-writer-wins, where writes without dependencies leave no trace. */
function retainedContext({ versions, seen }: StoreRecord): HybridTimestamp[] {
  if (!hasDependencies({ versions })) return []
  const isPlain = (stamp: HybridTimestamp): boolean =>
    versions.some((version) => version.dependencies === undefined && compareTimestamps(version.stamp, stamp) === 0)
  return seen.filter((stamp) => !isPlain(stamp))
}

/**
 * Breaks ties between equal latest versions by record id. Ties occur if a node uses, or once used, the policy `all`.
 */
function compareRecords(a: EncodedRecord, b: EncodedRecord): number {
  return compareVersions(a.versions[0] as Version, b.versions[0] as Version) || compareValues(a.id, b.id)
}

/** Returns the versions of `record` that `other` has not replaced. */
function survivingVersions(record: EncodedRecord, other: EncodedRecord): Version[] {
  const isPresent = ({ stamp }: Version): boolean =>
    other.versions.some((version) => compareTimestamps(version.stamp, stamp) === 0)
  return record.versions.filter((version) => isPresent(version) || !covers(other.seen, version.stamp))
}

/** Sorts versions newest first and removes duplicates, which may differ in their expiry time. */
function distinct(versions: readonly Version[]): Version[] {
  const sorted = [...versions].sort((a, b) => compareVersions(b, a))
  return sorted.filter(({ stamp }, i) => i === 0 || compareTimestamps((sorted[i - 1] as Version).stamp, stamp) !== 0)
}
