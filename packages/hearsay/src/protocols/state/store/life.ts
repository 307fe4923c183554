import { seal, type Sealed, type StoreRecord } from './record.ts'

/** When nothing of a record counts any more; Infinity if something counts for ever. */
export function endOf({ versions }: Pick<StoreRecord, 'versions'>): number {
  return Math.max(...versions.map(({ untilMs }) => untilMs))
}

/** Whether any of its versions still has its value. */
export function hasValue({ versions }: Pick<StoreRecord, 'versions'>): boolean {
  return versions.some(({ value }) => value !== undefined)
}

/** What is kept of a record that is over: which writes there were, for whoever turns up with an earlier one. */
export function certificateOf(record: StoreRecord): Sealed {
  return seal({ ...record, versions: record.versions.map((version) => ({ ...version, value: undefined })) })
}

/**
 * A certificate that counts again, for one to two times `lifeMs`. Its end follows from the old one, so that nodes that
 * wake it at about the same time make the same record of it.
 */
export function awakened(record: StoreRecord, nowMs: number, lifeMs: number): Sealed {
  const end = endOf(record)
  const untilMs = end + lifeMs * (Math.floor((nowMs - end) / lifeMs) + 2)
  return seal({ ...record, versions: record.versions.map((version) => ({ ...version, untilMs, value: undefined })) })
}
