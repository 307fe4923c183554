import { areEqual } from '../reconcile/words.ts'
import { mergeRecords, type VersionRetention } from './merge.ts'
import { reactivate, toTombstone, expiryTime } from './expiry.ts'
import type { EncodedRecord } from './record.ts'

/** Options for {@link mergeReceived}. */
export interface ReceiveOptions {
  readonly retention: VersionRetention
  /** The wall-clock time in milliseconds since the Unix epoch. */
  readonly nowMs: number
  /** How long a reactivated tombstone stays active, in milliseconds. */
  readonly tombstoneMs: number
}

/**
 * Merges a peer's record into the local one. If the peer's record is older than a dormant tombstone, the tombstone is
 * reactivated and spreads to the nodes that still hold the old value (Demers et al. 1987, section 2).
 * @returns `ours` itself if nothing changed, or undefined if nothing should be stored.
 */
export function mergeReceived(
  ours: EncodedRecord | undefined,
  theirs: EncodedRecord,
  options: ReceiveOptions,
): EncodedRecord | undefined {
  const { retention, nowMs, tombstoneMs } = options
  const isExpired = expiryTime(theirs) <= nowMs
  if (ours === undefined) return isExpired ? undefined : theirs
  const joined = mergeRecords(ours, isExpired ? toTombstone(theirs) : theirs, retention)
  const isObsolete = joined === ours && !isExpired && !areEqual(ours.id, theirs.id)
  return isObsolete && expiryTime(ours) <= nowMs ? reactivate(ours, nowMs, tombstoneMs) : joined
}
