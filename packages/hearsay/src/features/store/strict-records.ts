import { DecodeError, escapeForTerminal, HearsayError, sameBytes, type Steps } from 'hearsay-common'
import type { RecordStorage } from '../../core/record-storage.ts'
import { FIRST_KEY } from './protocol/replica/keys.ts'
import type { RecordSignatures } from './protocol/replica/record-signatures.ts'
import { storedKeys } from './protocol/replica/record-table.ts'
import { decodeRecord, type EncodedRecord, isSigned, type StoreRecord } from './protocol/replica/record.ts'

/** The limits of a batch that {@link verifyStorage} signs. */
const STEP_RECORDS = 256
const STEP_BYTES = 4_194_304

/**
 * Verifies the records of a storage, and signs those without a signature in this node's name.
 * @returns The keys whose records failed, which are left as they are, and the number of records that were signed.
 */
export function* verifyStorage(
  storage: RecordStorage,
  signatures: RecordSignatures,
): Steps<{ readonly unverified: string[]; readonly adopted: number }> {
  const result = { unverified: [] as string[], adopted: 0 }
  const unsigned: EncodedRecord[] = []
  const adopt = (): void => {
    const signed = signatures.sign(unsigned.splice(0).map((record) => signatures.adopt(record)))
    result.adopted += signed.length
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
      else if (!sameBytes(verified.bytes, bytes)) storage.write([[key, verified.bytes]], () => {})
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
  return result
}

/**
 * Verifies the records of a backup. Those without a signature for this store are signed in this node's name.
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
