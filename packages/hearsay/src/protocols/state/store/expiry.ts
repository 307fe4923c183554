import { encodeRecord, type EncodedRecord, type StoreRecord } from './record.ts'

/** Returns the time at which a record's last version expires, or Infinity. */
export function expiryTime({ versions }: Pick<StoreRecord, 'versions'>): number {
  return Math.max(...versions.map(({ untilMs }) => untilMs))
}

/** Returns whether any version still has a value. */
export function hasValue({ versions }: Pick<StoreRecord, 'versions'>): boolean {
  return versions.some(({ value }) => value !== undefined)
}

/** Returns the tombstone of an expired record. It keeps the timestamps, so that older writes still lose against it. */
export function toTombstone(record: StoreRecord): EncodedRecord {
  return encodeRecord({ ...record, versions: record.versions.map((version) => ({ ...version, value: undefined })) })
}

/**
 * Reactivates a dormant tombstone for one to two times `lifetimeMs`. The new expiry is derived from the old one, so
 * nodes that reactivate it at about the same time produce the same record.
 */
export function reactivate(record: StoreRecord, nowMs: number, lifetimeMs: number): EncodedRecord {
  const end = expiryTime(record)
  const untilMs = end + lifetimeMs * (Math.floor((nowMs - end) / lifetimeMs) + 2)
  return encodeRecord({
    ...record,
    versions: record.versions.map((version) => ({ ...version, untilMs, value: undefined })),
  })
}
