/** Reads the records of a map's backup in format 2, which version 0.7.0 wrote. */
import type { ByteReader } from 'hearsay-common'
import type { Codec } from '../../../plugin-api/codec.ts'
import type { MapRecord } from '../map-record.ts'
import { MAX_COPIED_BYTES, readKey } from '../protocol/entry.ts'
import { type EntryClass, labelOf } from '../protocol/label.ts'
import { labelOlder, OLDER_USES } from './labels.ts'

const LOGOUT_FORM = 4
/** The class that stands for each of {@link OLDER_USES}, until {@link labelOlderRecord} has seen the value. */
const CLASSES: readonly EntryClass[] = ['own', 'cache', 'cache', 'count']

/** The record's label is provisional, because only the map has the codec. @throws {DecodeError} */
export function readOlderRecord(from: ByteReader): MapRecord {
  const key = readKey(from)
  const isLogout = from.integer('a form', 0, LOGOUT_FORM) === LOGOUT_FORM
  const use = from.integer('a use', 0, OLDER_USES.count)
  const expiresAt = from.integer('a time') || Infinity
  const version = from.integer('a version')
  const origin = from.integer('an origin')
  from.integer('the digest of an import', 0, 0)
  const value = from.raw('a value', from.integer('the length of a value', 0, MAX_COPIED_BYTES))
  const label = labelOf(isLogout ? 'logout' : (CLASSES[use] as EntryClass))
  return { key, label, uses: Number(use === OLDER_USES.used), value, expiresAt, version, origin }
}

/** Gives a record from {@link readOlderRecord} its final label. */
export function labelOlderRecord(record: MapRecord, codec: Codec<unknown>, now: number): MapRecord {
  const { key, label, uses, value, expiresAt } = record
  if (label.class === 'logout') return record
  const use = CLASSES.indexOf(label.class) + uses
  const labeled = labelOlder({ key, value, use, ttlMs: expiresAt - now }, codec)
  return { ...record, ...labeled, value: labeled.value ?? new Uint8Array(0) }
}
