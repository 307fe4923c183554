import { DecodeError, escapeForTerminal, HearsayError, sameBytes, type Steps } from 'hearsay-common'
import type { RecordStorage } from '../../core/record-storage.ts'
import { FIRST_KEY, METADATA_KEYS } from './protocol/replica/keys.ts'
import type { RecordSignatures } from './protocol/replica/record-signatures.ts'
import { storedKeys, type VerifiedStorage } from './protocol/replica/record-table.ts'
import { decodeRecord, type EncodedRecord, isSigned, type StoreRecord } from './protocol/replica/record.ts'
import type { StorageMac } from './protocol/replica/storage-mac.ts'

/** {@link verifyStorage} signs at most this many records per batch. */
const STEP_RECORDS = 256
const STEP_BYTES = 4_194_304
/** How many bytes of records are hashed in one step. A step takes about 10 ms. */
const HASH_BYTES = 524_288

/**
 * Verifies the stored records. Unsigned records are signed with this node's identity. Signature checks are skipped if
 * the stored MAC proves that this node has already verified the records.
 * @param mac - A new MAC. The valid records are added to it.
 * @returns The keys of the invalid records, and the number of newly signed records. Invalid records are not changed.
 */
export function* verifyStorage(
  storage: RecordStorage,
  signatures: RecordSignatures,
  mac: StorageMac,
): Steps<VerifiedStorage & { readonly adopted: number }> {
  const result = { unverified: [] as string[], adopted: 0, mac }
  if (yield* matchesMac(storage, mac)) return result
  mac.clear()
  const unsigned: EncodedRecord[] = []
  const adopt = (): void => {
    const signed = signatures.sign(unsigned.splice(0).map((record) => signatures.adopt(record)))
    result.adopted += signed.length
    for (const { bytes } of signed) mac.update(bytes, 1)
    if (signed.length > 0)
      storage.write(
        signed.map(({ key, bytes }) => [key, bytes]),
        () => {},
      )
  }
  let work = 0
  for (const key of storedKeys(storage, FIRST_KEY)) {
    const bytes = storage.get(key) as Uint8Array
    try {
      const record = decodeRecord(bytes, key)
      const verified = isSigned(record) ? yield* signatures.verifyInSteps(record) : undefined
      if (verified === undefined) unsigned.push(record)
      else if ('reason' in verified) result.unverified.push(key)
      else {
        mac.update(verified.bytes, 1)
        if (!sameBytes(verified.bytes, bytes)) storage.write([[key, verified.bytes]], () => {})
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error // the replica reports the damage
    }
    yield
    work += Math.max(bytes.length, STEP_BYTES / STEP_RECORDS)
    if (work < STEP_BYTES) continue
    work = 0
    adopt()
  }
  adopt()
  storage.write([mac.row], () => {})
  return result
}

/** Adds all stored records to `mac`, and returns whether the result equals the stored MAC. */
function* matchesMac(storage: RecordStorage, mac: StorageMac): Steps<boolean> {
  const stored = storage.get(METADATA_KEYS.mac)
  if (stored === undefined) return false
  for (let next: string | undefined = FIRST_KEY; next !== undefined; yield) next = hashRecords(storage, next, mac)
  return sameBytes(stored, mac.row[1])
}

/**
 * Adds the next batch of stored records to `mac`, starting at the key `from`. Returns the key at which to continue, if
 * any.
 */
function hashRecords(storage: RecordStorage, from: string, mac: StorageMac): string | undefined {
  let size = 0
  for (const [key, bytes] of storage.entries(from)) {
    if (size >= HASH_BYTES) return key
    size += bytes.length + 64
    mac.update(bytes, 1)
  }
  return undefined
}

/**
 * Verifies the signatures of a backup's records. If a record is unsigned or comes from another store, this node signs
 * the record instead of verifying it.
 * @throws {HearsayError} `ERR_CORRUPT`
 */
export function* verifyBackup(
  records: readonly EncodedRecord[],
  signatures: RecordSignatures,
  { label, isSameStore }: { readonly label: string; readonly isSameStore: boolean },
): Steps<EncodedRecord[]> {
  const result: EncodedRecord[] = []
  for (let at = 0; at < records.length; at += STEP_RECORDS) {
    const batch: StoreRecord[] = []
    for (const record of records.slice(at, at + STEP_RECORDS)) {
      const one = isSameStore && isSigned(record) ? yield* signatures.verifyInSteps(record) : signatures.adopt(record)
      if ('reason' in one) {
        const problem = `cannot restore "${escapeForTerminal(record.key)}" from ${label}, because ${one.reason}`
        const advice = 'use another copy, or the mode "overwrite" if you trust this one'
        throw new HearsayError('ERR_CORRUPT', `${problem}: ${advice}`)
      }
      batch.push(one)
    }
    result.push(...signatures.sign(batch))
    yield
  }
  return result
}
