import { utf8Length } from '../../../base/utf8.ts'
import type { PeerId } from '../../../core/env.ts'
import { normalizeText } from '../crdt/names.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import type { StoreOptions } from './options.ts'
import type { ConflictPolicies } from './policies.ts'
import { mergeReceived } from './receive.ts'
import { peekKey, type EncodedRecord, decodeRecord } from './record.ts'
import type { Change, RecordTable } from './record-table.ts'

/** Maximum key size in bytes, chosen to fit LMDB and similar engines. */
export const MAX_KEY_BYTES = 512
/** The maximum number of concurrent versions of a key. Merging takes quadratic time. */
export const MAX_VERSIONS = 4096

/** The dependencies of a {@link RecordValidator}. Times are in milliseconds since the Unix epoch. */
export interface RecordValidatorHost {
  readonly wallMs: () => number
  /** Returns the latest acceptable timestamp. */
  readonly maxTimestampMs: () => number
  readonly onRejected: (from: PeerId, key: string | undefined, reason: string) => void
}

/** Validates received records and rejects those that are corrupt, invalid or over a limit. */
export class RecordValidator {
  readonly #records: RecordTable
  readonly #policies: ConflictPolicies
  readonly #options: StoreOptions
  readonly #host: RecordValidatorHost
  #rejected = 0

  constructor(records: RecordTable, policies: ConflictPolicies, options: StoreOptions, host: RecordValidatorHost) {
    this.#records = records
    this.#policies = policies
    this.#options = options
    this.#host = host
  }

  /** The number of records rejected so far. */
  get rejected(): number {
    return this.#rejected
  }

  /** Returns the changes that result from merging a peer's records. If a key occurs twice, the first change wins. */
  changedRecords(from: PeerId, records: readonly Uint8Array[]): Change[] {
    const changes = new Map<string, Change>()
    let added = 0
    for (const bytes of records) {
      const theirs = this.#read(from, bytes)
      if (theirs === undefined || changes.has(theirs.key)) continue
      const before = this.#records.read(theirs.key)
      const after = this.#outcome(from, before, theirs, added)
      if (after === undefined) continue
      if (before === undefined) added++
      if (after === before) this.#records.refresh(before)
      else changes.set(theirs.key, { key: theirs.key, before, after })
    }
    return [...changes.values()]
  }

  #outcome(
    from: PeerId,
    before: EncodedRecord | undefined,
    theirs: EncodedRecord,
    added: number,
  ): EncodedRecord | undefined {
    const { tombstoneMs, maxRecords } = this.#options
    if (before === undefined && this.#records.size + added >= maxRecords) {
      this.#reject(from, theirs.key, `the limit of ${maxRecords} records is reached`)
      return undefined
    }
    const retention = this.#policies.retentionOf(theirs.key)
    return mergeReceived(before, theirs, { retention, nowMs: this.#host.wallMs(), tombstoneMs })
  }

  #read(from: PeerId, bytes: Uint8Array): EncodedRecord | undefined {
    try {
      const record = decodeRecord(bytes, this.#host.maxTimestampMs())
      if (this.#isValid(record)) return record
      this.#reject(from, record.key, 'its key is invalid or its value is too large')
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#reject(from, peekKey(bytes), error.message)
    }
    return undefined
  }

  #reject(from: PeerId, key: string | undefined, reason: string): void {
    this.#rejected++
    this.#host.onRejected(from, key, reason)
  }

  #isValid({ key, versions }: EncodedRecord): boolean {
    return (
      isKey(key) &&
      versions.length <= MAX_VERSIONS &&
      versions.every(({ value }) => (value?.length ?? 0) <= this.#options.maxValueBytes)
    )
  }
}

/**
 * Returns whether a key is non-empty, within the size limit, and well-formed Unicode, so that peers decode it
 * unchanged.
 */
export function isKey(key: string): boolean {
  return key !== '' && utf8Length(key) <= MAX_KEY_BYTES && normalizeText(key) === key
}
