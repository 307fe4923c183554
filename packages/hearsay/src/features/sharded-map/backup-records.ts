import type { ByteReader, ByteWriter } from 'hearsay-common'
import type { BackupKind } from '../backup/index.ts'
import { MAX_COPIED_BYTES, readKey, USES } from './protocol/shard-copy.ts'

/**
 * What a record's `value` is. A backup has `encoded` values and `logout`s. An import does not know the map's codec, so it
 * has UTF-8 `text`, `json` or `bytes`, which the key's owner encodes. It can also report that a key was `deleted`. A
 * restore starts with a `receipt`, which is in no file.
 */
export const FORMS = { encoded: 0, text: 1, json: 2, bytes: 3, logout: 4, deleted: 5, receipt: 6 } as const

/** One key in the backup of a sharded map, or in an import. */
export interface MapRecord {
  readonly key: string
  /** One of {@link FORMS}. */
  readonly form: number
  readonly value: Uint8Array
  /** The eviction class, which is one of `USES`. */
  readonly use: number
  /** In milliseconds since the Unix epoch, or `Infinity`. */
  readonly expiresAt: number
  /** The entry's version, and the `origin` of its shard. Both are 0 in an import. */
  readonly version: number
  readonly origin: number
  /** What the same import has written to this key before. The record changes only that value. */
  readonly previous?: { readonly digest: number; readonly expiresAt: number } | undefined
}

/** An import has this prefix and a number that identifies its source, in place of the name of a codec. */
export const IMPORT_MARK = 'import '

/**
 * A map's backup has the name of its codec, and then the version of each `clear()` that it has seen, after a space. An import
 * has an empty text, or {@link IMPORT_MARK}. The records are in any order.
 */
export const MAP_BACKUP: BackupKind<string, MapRecord> = {
  noun: 'map',
  writeDetails: (into, codec) => into.text(codec),
  readDetails: (from) => from.text('a codec'),
  writeRecord(into, { key, form, value, use, expiresAt, version, origin, previous }) {
    into.text(key)
    into.integer(form)
    into.integer(use)
    writeTime(into, expiresAt)
    into.integer(version)
    into.integer(origin)
    into.integer(previous?.digest ?? 0)
    if (previous !== undefined) writeTime(into, previous.expiresAt)
    into.bytes(value)
  },
  readRecord(from) {
    const key = readKey(from)
    const form = from.integer('a form', 0, FORMS.receipt)
    const use = from.integer('a use', 0, USES.count)
    const expiresAt = readTime(from)
    const version = from.integer('a version')
    const origin = from.integer('an origin')
    const digest = from.integer('a digest')
    const previous = digest === 0 ? undefined : { digest, expiresAt: readTime(from) }
    const value = from.raw('a value', from.integer('the length of a value', 0, MAX_COPIED_BYTES))
    return { key, form, value, use, expiresAt, version, origin, previous }
  },
  hasValue: ({ form }) => form < FORMS.logout,
}

function writeTime(into: ByteWriter, time: number): void {
  into.integer(time === Infinity ? 0 : Math.max(1, Math.ceil(time)))
}

function readTime(from: ByteReader): number {
  return from.integer('a time') || Infinity
}
