import type { ByteReader, ByteWriter } from 'hearsay-common'
import { writerFor } from '../ring/index.ts'
import { MAP_BACKUP, type MapRecord } from './backup-records.ts'
import { type Clear, MAX_CLEARS } from './clears.ts'
import { readKey } from './protocol/shard-copy.ts'

/**
 * The rpc method that gives an owner some records of a backup. The response has the name of the map's codec, the
 * {@link Baseline} that a receipt has asked for, and one of {@link OUTCOMES} per record.
 * It is empty if the member does not have the map open.
 */
export const RESTORE_METHOD = 'hearsay.map.restore'
/** The most records of one request, which the owner handles in one turn of the event loop. */
export const MAX_RECORDS = 512

/**
 * The result for a record. `retry` means that this member cannot say at the moment, `full` that it has no room, and
 * `uncertain` that it cannot determine whether the key was lost or removed.
 */
export const OUTCOMES = [
  'retry',
  'full',
  'uncertain',
  'skipped',
  'superseded',
  'added',
  'replaced',
  'rewritten',
  'deleted',
] as const
/** One of {@link OUTCOMES}. */
export type Outcome = (typeof OUTCOMES)[number]

/** The point in a map's history after which its removals win against a restore's records. */
export interface Baseline {
  /** The map's clock when the backup was taken, according to wall clocks, or when the first import from the same source began. */
  readonly since: number
  /** The calls of `clear()` that the backup has not seen. */
  readonly clears: readonly Clear[]
}

/** A request to one owner. */
export interface RestoreRequest {
  readonly overwrites: boolean
  readonly isForced: boolean
  readonly isDryRun: boolean
  /** See `KeyRequest.needsMerge`. */
  readonly needsMerge: boolean
  /** The sender's wall clock. The records' TTLs count from it, so the owner's wall clock does not matter. */
  readonly sentAt: number
  /** When the backup was taken, on a wall clock. */
  readonly createdAt: number
  /** Undefined for the changes that an import follows, which are newer than the map's removals. */
  readonly baseline: Baseline | undefined
  readonly records: readonly MapRecord[]
}

/** The inverse of {@link readRestore}, after the map's name. */
export function encodeRestore(map: string, request: RestoreRequest): Uint8Array {
  const { overwrites, isForced, isDryRun, needsMerge, sentAt, createdAt, baseline, records } = request
  const writer = writerFor(map)
  for (const flag of [overwrites, isForced, isDryRun, needsMerge]) writer.integer(Number(flag))
  for (const time of [sentAt, createdAt]) writer.integer(Math.max(0, Math.floor(time)))
  writeBaseline(writer, baseline)
  for (const record of records) MAP_BACKUP.writeRecord(writer, record)
  return writer.toBytes()
}

/** @throws {DecodeError} */
export function readRestore(from: ByteReader): RestoreRequest {
  const overwrites = from.integer('a flag', 0, 1) === 1
  const isForced = from.integer('a flag', 0, 1) === 1
  const isDryRun = from.integer('a flag', 0, 1) === 1
  const needsMerge = from.integer('a flag', 0, 1) === 1
  const sentAt = from.integer('a time')
  const createdAt = from.integer('a time')
  const baseline = readBaseline(from)
  const records: MapRecord[] = []
  while (!from.isAtEnd) if (records.push(MAP_BACKUP.readRecord(from, '')) > MAX_RECORDS) from.fail('too many records')
  return { overwrites, isForced, isDryRun, needsMerge, sentAt, createdAt, baseline, records }
}

/** The inverse of {@link readBaseline}. */
export function writeBaseline(into: ByteWriter, baseline: Baseline | undefined): void {
  into.integer(baseline?.since ?? 0)
  into.integer(baseline?.clears.length ?? 0)
  for (const { scope, version } of baseline?.clears ?? []) {
    into.text(scope)
    into.integer(version)
  }
}

/** @throws {DecodeError} */
export function readBaseline(from: ByteReader): Baseline | undefined {
  const since = from.integer('a version')
  const length = from.integer('the number of calls', 0, MAX_CLEARS)
  const clears = Array.from({ length }, () => ({ scope: readKey(from), version: from.integer('a version') }))
  return since === 0 ? undefined : { since, clears }
}
