import { DecodeError } from 'hearsay-common'
import { invariant } from '../../../../core/invariant.ts'
import { compareTimestamps, MAX_FUTURE_MS } from '../../../../replication/clocks/timestamp.ts'
import { ChangeList } from './change-list.ts'
import { isKey } from './keys.ts'
import { isLastWriterWins, mergeRecords } from './merge.ts'
import { MAX_MERGED_BYTES, MAX_VALUE_BYTES } from './options.ts'
import type { Rejection } from './record-signatures.ts'
import type { Change, RecordTable } from './record-table.ts'
import { decodeRecord, type EncodedRecord, hasValue, latestStamp, MAX_VERSIONS, peekKey } from './record.ts'
import { hasSeen } from './version.ts'

/**
 * A replica accepts keys from peers up to this multiple of `maxKeys`. Each side of a partition can reach `maxKeys`, so
 * the merged store can exceed `maxKeys`.
 */
const RECEIVED_KEYS_FACTOR = 4

/** The changes that would result from storing a batch of received records. Nothing has been written yet. */
export interface Reception {
  /** The records that were valid. */
  readonly received: readonly EncodedRecord[]
  readonly changes: readonly Change[]
  /** The records that were ignored because they may have been deleted long ago. */
  readonly obsolete: readonly EncodedRecord[]
  /** The earliest expiry time of any value that arrived already expired. Infinity if there was no such value. */
  readonly firstExpiryMs: number
  /** The records that were corrupt, invalid or over a limit. */
  readonly rejected: readonly (Rejection & { readonly key: string | undefined })[]
}

/** Validates received records, and merges them with the local records. Stops at the first forged record. */
export function receiveRecords(
  table: RecordTable,
  records: readonly Uint8Array[],
  { nowMs, maxKeys }: { readonly nowMs: number; readonly maxKeys: number },
  verify?: (record: EncodedRecord) => EncodedRecord | Rejection,
): Reception {
  const received: EncodedRecord[] = []
  const obsolete: EncodedRecord[] = []
  const rejected: Reception['rejected'][number][] = []
  const changes = new ChangeList()
  let firstExpiryMs = Number.POSITIVE_INFINITY
  let room = RECEIVED_KEYS_FACTOR * maxKeys - table.totals.live
  for (const bytes of records) {
    const decoded = decodeReceived(bytes, nowMs)
    const theirs = typeof decoded === 'string' ? { reason: decoded } : (verify?.(decoded) ?? decoded)
    if ('reason' in theirs) {
      rejected.push({ key: peekKey(bytes), ...theirs })
      if (theirs.signature === 'invalid') break
      continue
    }
    received.push(theirs)
    for (const { value, untilMs } of theirs.versions)
      if (untilMs <= nowMs && value !== undefined) firstExpiryMs = Math.min(firstExpiryMs, untilMs)
    const { key } = theirs
    const earlier = changes.get(key)
    const ours = earlier === undefined ? table.read(key) : earlier.after
    if (mayBeDeleted(table, ours, theirs, nowMs)) {
      obsolete.push(theirs)
      continue
    }
    const after = merge(table, ours, theirs, nowMs)
    if (after === ours || after?.id === ours?.id) continue
    const isNewKey = after !== undefined && hasValue(after) && (ours === undefined || !hasValue(ours))
    if (after !== undefined && after.versions.length > MAX_VERSIONS)
      rejected.push({ key, reason: `the key would have more than ${MAX_VERSIONS} concurrent values` })
    else if (after !== undefined && after.bytes.length > MAX_MERGED_BYTES)
      rejected.push({ key, reason: `the key would have more than ${MAX_MERGED_BYTES} bytes of concurrent values` })
    else if (isNewKey && room-- <= 0)
      rejected.push({ key, reason: `the store has ${RECEIVED_KEYS_FACTOR} times as many keys as maxKeys (${maxKeys})` })
    else changes.set(key, ours, after)
  }
  return { received, changes: changes.changes, obsolete, firstExpiryMs, rejected }
}

function merge(
  table: RecordTable,
  ours: EncodedRecord | undefined,
  theirs: EncodedRecord,
  nowMs: number,
): EncodedRecord | undefined {
  if (ours === undefined) return table.asOf(theirs, nowMs)
  const merged = mergeRecords(ours, theirs)
  // other records have a causal context, with which a peer can replace any write
  if (isLastWriterWins(ours) && isLastWriterWins(theirs))
    invariant(compareTimestamps(latestStamp(merged), latestStamp(ours)) >= 0, 'a merge keeps the later write')
  if (merged !== ours) table.history.onReplaced(ours, merged)
  if (merged !== theirs) table.history.onReplaced(theirs, merged)
  return table.asOf(merged, nowMs)
}

/** Returns whether any of the record's values might have been deleted by a tombstone that has since been purged. */
export function mayBeDeleted(
  table: Pick<RecordTable, 'history' | 'isDamaged'>,
  ours: EncodedRecord | undefined,
  theirs: EncodedRecord,
  nowMs: number,
): boolean {
  if (ours !== undefined && !ours.keepsAll) return false
  for (const version of theirs.versions) {
    if (!table.history.mayBeDeleted(version, ours !== undefined) || version.untilMs <= nowMs) continue
    if (ours === undefined ? !table.isDamaged(theirs.key) : !hasSeen(ours, version.stamp)) return true
  }
  return false
}

/** Returns the record, or the reason why it is invalid. */
export function decodeReceived(bytes: Uint8Array, nowMs: number): EncodedRecord | string {
  try {
    const record = decodeRecord(bytes)
    if (!isKey(record.key)) return 'its key is invalid'
    for (const { wallMs } of record.seen)
      if (wallMs > nowMs + MAX_FUTURE_MS) return 'its timestamp is later than any that a clock issues'
    for (const { value } of record.versions) if ((value?.length ?? 0) > MAX_VALUE_BYTES) return 'its value is too large'
    return record
  } catch (error) {
    if (error instanceof DecodeError) return error.message
    throw error
  }
}
