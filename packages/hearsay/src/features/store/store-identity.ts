import { badOption, ByteWriter, HearsayError } from 'hearsay-common'
import type { RecordStorage } from '../../core/record-storage.ts'
import { readChecked, withChecksum } from '../../core/record-checksum.ts'
import { METADATA_KEYS } from './protocol/replica/keys.ts'

/** The format version of a store's storage rows. See docs/internals/wire.md. */
const FORMAT_VERSION = 1

/** @throws {HearsayError} `ERR_UNSUPPORTED` if the storage holds a store of a newer format. */
export function assertStoreFormat(storage: RecordStorage, place: string): void {
  const row = storage.get(METADATA_KEYS.identity)
  const version = row && readChecked(row, (from) => from.integer('the format version'))
  if (version === undefined || version === FORMAT_VERSION) return
  const versions = `format ${version}, supported format ${FORMAT_VERSION}`
  throw new HearsayError('ERR_UNSUPPORTED', `${place} was written by a newer hearsay (${versions}): upgrade hearsay`)
}

/**
 * Checks that a storage either is empty or holds the store called `name` in a known format. An empty storage is then
 * marked as belonging to that store.
 * @param place - What error messages call the storage.
 * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_CORRUPT` or `ERR_UNSUPPORTED`. Nothing is written if the check fails.
 */
export function claimStorage(storage: RecordStorage, name: string, place: string): void {
  const row = storage.get(METADATA_KEYS.identity)
  if (row === undefined) {
    for (const _ of storage.entries(''))
      throw badOption(`${place} holds data that is not a store: give store "${name}" its own folder`)
    const out = new ByteWriter()
    out.integer(FORMAT_VERSION)
    out.text(name)
    return storage.write([[METADATA_KEYS.identity, withChecksum(out)]], () => {})
  }
  assertStoreFormat(storage, place)
  const owner = readChecked(row, (from) => {
    from.integer('the format version')
    return from.text('the name')
  })
  if (owner === undefined) {
    const advice = 'restore a backup, or move the folder away to fetch the store from other replicas'
    throw new HearsayError('ERR_CORRUPT', `the header of ${place} is damaged: ${advice}`)
  }
  if (owner !== name) throw badOption(`${place} holds store "${owner}", not "${name}": give each store its own folder`)
}
