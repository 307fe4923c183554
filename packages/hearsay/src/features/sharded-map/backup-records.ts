import type { BackupKind } from '../backup/index.ts'
import type { MapRecord } from './map-record.ts'
import { readOlderRecord } from './older-formats/backup-record.ts'
import { readFlag, writeFlag } from './protocol/change.ts'
import { MAX_COPIED_BYTES, MAX_USES, readKey } from './protocol/entry.ts'
import { isTombstone, readLabel, writeLabel } from './protocol/label.ts'

/** The first format of a backup whose records have labels. */
export const LABELED_FORMAT = 3

/** What a map's backup says about all of its records. */
export interface MapBackupDetails {
  /** The name of the codec of the values. An import has `structured`, and the owners convert its values. */
  readonly codec: string
  /** An `older` backup has an earlier format than {@link LABELED_FORMAT}. */
  readonly kind: 'backup' | 'import' | 'older'
}

/** The backup of a sharded map. Its records are in any order. */
export const MAP_BACKUP: BackupKind<MapBackupDetails, MapRecord> = {
  noun: 'map',
  writeDetails(into, { codec, kind }) {
    into.text(codec)
    writeFlag(into, kind === 'import')
  },
  readDetails(from, format) {
    const codec = from.text('a codec')
    if (format < LABELED_FORMAT) return { codec: codec.split(' ', 1)[0] as string, kind: 'older' }
    return { codec, kind: readFlag(from) ? 'import' : 'backup' }
  },
  writeRecord(into, { key, label, uses, value, expiresAt, version, origin }) {
    into.text(key)
    writeLabel(into, label)
    into.integer(uses)
    into.integer(expiresAt === Infinity ? 0 : Math.max(1, Math.ceil(expiresAt)))
    into.integer(version)
    into.integer(origin)
    into.bytes(value)
  },
  readRecord(from, _previousKey, format) {
    if (format < LABELED_FORMAT) return readOlderRecord(from)
    const key = readKey(from)
    const label = readLabel(from)
    const uses = from.integer('the number of uses', 0, MAX_USES)
    const expiresAt = from.integer('a time') || Infinity
    const version = from.integer('a version')
    const origin = from.integer('an origin')
    const value = from.raw('a value', from.integer('the length of a value', 0, MAX_COPIED_BYTES))
    return { key, label, uses, value, expiresAt, version, origin }
  },
  hasValue: ({ label }) => !isTombstone(label.class),
}
