import type { ByteReader } from 'hearsay-common'
import { writerFor } from '../ring/index.ts'
import { MAP_BACKUP, type MapRecord } from './backup-records.ts'

/**
 * The rpc method that gives an owner some records of a backup. The response has the name of the map's codec, the
 * version of the receipt that a record has asked for or 0, and one of {@link OUTCOMES} per record.
 * It is empty if the member does not have the map open.
 */
export const RESTORE_METHOD = 'hearsay.map.restore'
/** The most records of one request, which the owner handles in one turn of the event loop. */
export const MAX_RECORDS = 512

/** What has become of a record. `retry` means that this member cannot say at the moment, and `full` that it has no room. */
export const OUTCOMES = ['retry', 'full', 'skipped', 'superseded', 'added', 'replaced', 'rewritten', 'deleted'] as const
/** One of {@link OUTCOMES}. */
export type Outcome = (typeof OUTCOMES)[number]

/** A request to one owner. */
export interface RestoreRequest {
  readonly overwrites: boolean
  readonly isDryRun: boolean
  /** See `KeyRequest.needsMerge`. */
  readonly needsMerge: boolean
  /** The sender's wall clock. The records' TTLs count from it, so the owner's wall clock does not matter. */
  readonly sentAt: number
  /** The version of the receipt of an earlier restore from the same source, or 0. */
  readonly restoredAt: number
  readonly records: readonly MapRecord[]
}

/** The inverse of {@link readRestore}, after the map's name. */
export function encodeRestore(map: string, request: RestoreRequest): Uint8Array {
  const { overwrites, isDryRun, needsMerge, sentAt, restoredAt, records } = request
  const writer = writerFor(map)
  for (const flag of [overwrites, isDryRun, needsMerge]) writer.integer(Number(flag))
  writer.integer(Math.max(0, Math.floor(sentAt)))
  writer.integer(restoredAt)
  for (const record of records) MAP_BACKUP.writeRecord(writer, record)
  return writer.toBytes()
}

/** @throws {DecodeError} */
export function readRestore(from: ByteReader): RestoreRequest {
  const overwrites = from.integer('a flag', 0, 1) === 1
  const isDryRun = from.integer('a flag', 0, 1) === 1
  const needsMerge = from.integer('a flag', 0, 1) === 1
  const sentAt = from.integer('a time')
  const restoredAt = from.integer('a version')
  const records: MapRecord[] = []
  while (!from.isAtEnd) if (records.push(MAP_BACKUP.readRecord(from, '')) > MAX_RECORDS) from.fail('too many records')
  return { overwrites, isDryRun, needsMerge, sentAt, restoredAt, records }
}
