import { lastExpiry } from './merge.ts'
import { encodeRecord, type EncodedRecord, hasValue, latestStamp, type StoreRecord } from './record.ts'

/** Returns when a record changes by itself: when its next value expires, or when it is purged if it is a tombstone. */
export function deadlineOf(record: StoreRecord, tombstoneMs: number): number {
  if (!hasValue(record)) return purgeTime(record, tombstoneMs)
  let first = Number.POSITIVE_INFINITY
  for (const { value, untilMs } of record.versions) if (value !== undefined && untilMs < first) first = untilMs
  return first
}

/**
 * Returns when a record without values is no longer needed: when everything that it has replaced would have expired
 * anyway, and at the latest `tombstoneMs` after its last write.
 */
export function purgeTime(record: StoreRecord, tombstoneMs: number): number {
  return Math.min(neededUntil(record), latestStamp(record).wallMs + tombstoneMs)
}

/** Returns a record without the values that have expired, or the record itself if there are none. */
export function withoutExpired(record: EncodedRecord, nowMs: number): EncodedRecord {
  if (!record.versions.some(({ value, untilMs }) => value !== undefined && untilMs <= nowMs)) return record
  const versions = record.versions.map((one) => (one.untilMs <= nowMs ? { ...one, value: undefined } : one))
  return encodeRecord({ ...record, versions })
}

/** Returns the time after which no version of a record, present or replaced, has any effect. */
export function neededUntil({ versions, replacedUntilMs }: StoreRecord): number {
  return Math.max(replacedUntilMs, lastExpiry(versions))
}
