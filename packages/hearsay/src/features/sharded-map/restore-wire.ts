import type { ByteReader } from 'hearsay-common'
import { writerFor } from '../ring/index.ts'
import { LABELED_FORMAT, MAP_BACKUP, type MapBackupDetails } from './backup-records.ts'
import type { MapRecord } from './map-record.ts'
import { readFlag, writeFlag } from './protocol/change.ts'

/**
 * The rpc method that gives an owner some records of a backup. The response has the name of the map's codec, and one of
 * {@link OUTCOMES} per record. It is empty if the member does not have the map open.
 */
export const RESTORE_METHOD = 'hearsay.map.restore.2'
/** The most records of one request, which the owner handles in one turn of the event loop. */
export const MAX_RECORDS = 512
const KINDS = ['backup', 'import', 'older'] as const
const OTHER_OUTCOMES = ['retry', 'unchanged', 'noted', 'added', 'replaced', 'rewritten', 'deleted'] as const

/** Why a restore leaves a value out. `ShardedMapRestoreResult.leftOut` describes the reasons. */
export const REASONS = ['expired', 'changed', 'removed', 'loggedOut', 'cleared', 'uncertain', 'full'] as const
/**
 * The result for a record. `retry` means that this member cannot say at the moment. A value is `unchanged` if the map
 * already has it, and `rewritten` if only its TTL differed. A tombstone is `noted` if it has ended no entry.
 */
export const OUTCOMES: readonly [...typeof REASONS, ...typeof OTHER_OUTCOMES] = [...REASONS, ...OTHER_OUTCOMES]
/** One of {@link OUTCOMES}. */
export type Outcome = (typeof OUTCOMES)[number]

/** A request to one owner. */
export interface RestoreRequest extends Pick<MapBackupDetails, 'kind'> {
  readonly overwrites: boolean
  readonly isForced: boolean
  readonly isDryRun: boolean
  /** See `KeyRequest.needsMerge`. */
  readonly needsMerge: boolean
  /** The sender's wall clock. The records' TTLs count from it, so the owner's wall clock does not matter. */
  readonly sentAt: number
  readonly records: readonly MapRecord[]
}

/** The inverse of {@link readRestore}, after the map's name. */
export function encodeRestore(map: string, request: RestoreRequest): Uint8Array {
  const { kind, overwrites, isForced, isDryRun, needsMerge, sentAt, records } = request
  const writer = writerFor(map)
  writer.integer(KINDS.indexOf(kind))
  for (const flag of [overwrites, isForced, isDryRun, needsMerge]) writeFlag(writer, flag)
  writer.integer(Math.max(0, Math.floor(sentAt)))
  for (const record of records) MAP_BACKUP.writeRecord(writer, record)
  return writer.toBytes()
}

/** @throws {DecodeError} */
export function readRestore(from: ByteReader): RestoreRequest {
  const kind = KINDS[from.integer('a kind of backup', 0, KINDS.length - 1)] as RestoreRequest['kind']
  const overwrites = readFlag(from)
  const isForced = readFlag(from)
  const isDryRun = readFlag(from)
  const needsMerge = readFlag(from)
  const sentAt = from.integer('a time')
  const records: MapRecord[] = []
  while (!from.isAtEnd)
    if (records.push(MAP_BACKUP.readRecord(from, '', LABELED_FORMAT)) > MAX_RECORDS) from.fail('too many records')
  return { kind, overwrites, isForced, isDryRun, needsMerge, sentAt, records }
}
