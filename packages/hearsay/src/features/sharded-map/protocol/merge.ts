/** Compares and merges the copies of a shard in a map without a quorum. README.md has the rules. */
import { compareDots, type Dot } from './change.ts'
import { Lineage } from './lineage.ts'
import { ShardCopy } from './shard-copy.ts'

/** The copy that replaces two others. */
export interface Merge {
  readonly copy: ShardCopy
  /** Whether it lacks values of the two that no client has removed. */
  readonly hasLostKeys: boolean
}

/** Returns whether another copy has writes that `ours` lacks, or has the same writes and a later cleanup. */
export function lacks(ours: ShardCopy, theirs: Dot & { readonly lastWrite: Dot }): boolean {
  const hasSameWrites = compareDots(ours.lastWrite, theirs.lastWrite) === 0
  return hasSameWrites ? compareDots(theirs, ours) > 0 : !ours.lineage.includes(theirs.lastWrite)
}

/**
 * Merges two copies, neither of which descends from the other.
 * @param dot - Identifies the result. Its version is above those of both copies.
 */
export function mergeDiverged(ours: ShardCopy, theirs: ShardCopy, dot: Dot): Merge {
  const [older, newer] = continues(theirs, ours) ? [ours, theirs] : [theirs, ours]
  const haveBothChanged = !continues(newer, older)
  // The older keys stay beneath the newer ones, unless the newer copy may have removed some of them.
  const keepsOlder = !haveBothChanged && !newer.hasRemoved
  const first = keepsOlder ? older : newer
  const entries = [
    ...[...older.entries].filter(([, { isTombstone }]) => keepsOlder || isTombstone),
    // A restore has only stood in for the older copy, which may have changed or deleted its keys since the backup.
    ...[...newer.entries].filter(([, { isTombstone, label }]) => isTombstone || !(haveBothChanged || label.isRestored)),
  ]
  const owners = [...older.lineage.owners, ...newer.lineage.owners, dot]
  const writtenIn = Math.max(older.lineage.writtenIn, newer.lineage.writtenIn)
  const fields = {
    ...dot,
    view: Math.max(ours.view, theirs.view),
    origin: haveBothChanged ? dot.version : first.origin,
    hasRemoved: ours.hasRemoved || theirs.hasRemoved,
    hasForgottenChange: ours.hasForgottenChange || theirs.hasForgottenChange,
    lineage: Lineage.of(owners, writtenIn, haveBothChanged ? 0 : first.lineage.startsAfter),
    results: [...(older.results ?? []), ...(newer.results ?? [])],
  }
  const lostValues = (keepsOlder ? 0 : older.size) + (haveBothChanged ? newer.size : 0)
  return { copy: ShardCopy.of(fields, entries), hasLostKeys: lostValues > 0 }
}

/**
 * Returns whether `newer` began empty while `older` was missing, and no client has written to `older` since. The view
 * numbers show that without clocks, if there were only two sides. The versions cover a third side.
 */
function continues(newer: ShardCopy, older: ShardCopy): boolean {
  const { startsAfter } = newer.lineage
  return startsAfter > 0 && older.lineage.writtenIn <= startsAfter && older.lastWrite.version < newer.origin
}
