import { badOption, HearsayError } from '../../base/errors.ts'
import { escapeForTerminal } from '../../base/escape-for-terminal.ts'
import { checkOptionTypes } from '../../node/option-types.ts'
import type { EncodedRecord } from '../../protocols/state/store/record.ts'
import type { RestoreMode } from '../../protocols/state/store/replica-backups.ts'
import type { BackupReader, RestoreOptions, RestoreResult } from './backup-api.ts'
import { readFileChunks } from '../../host/file-chunks.ts'
import { BackupDecoder, type BackupHeader } from './backup-format.ts'
import type { OpenStore } from './open-store.ts'
import { BACKUP_OPTION_TYPES, checkPathOrFunction, runStep } from './store-backup.ts'

/** What a complete read of a backup has found. */
interface Pass {
  readonly header: BackupHeader
  readonly records: number
  /** The checksums of the first and the last frame. */
  readonly checksums: readonly [number, number]
}

/** One call of `store.restore()`. It reads the backup twice: to verify it, and to write its records. */
export class StoreRestore<T> {
  readonly #store: OpenStore<T>
  readonly #read: BackupReader
  readonly #label: string
  readonly #options: RestoreOptions
  readonly #mode: RestoreMode

  /** @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(store: OpenStore<T>, source: string | BackupReader, options: RestoreOptions) {
    checkPathOrFunction(source)
    checkOptionTypes(options, { ...BACKUP_OPTION_TYPES, mode: ['string'], prefix: ['string'], fromStore: ['string'] })
    const mode: string = options.mode ?? 'merge'
    if (mode !== 'merge' && mode !== 'overwrite')
      throw badOption(`mode is "${mode}", but must be "merge" or "overwrite"`)
    this.#store = store
    this.#read = typeof source === 'string' ? () => readFileChunks(store.context.host.files, source) : source
    this.#label = typeof source === 'string' ? source : 'the backup'
    this.#options = options
    this.#mode = mode
  }

  async run(): Promise<RestoreResult> {
    const store = this.#store
    const { backups } = store.replica
    await this.#write([]) // fails early if the store rejects writes
    let newKeys = 0
    const verified = await this.#pass(undefined, (records) => {
      newKeys = store.read(() => backups.checkLimits(records, this.#mode, newKeys))
    })
    const isMerge = this.#mode === 'merge'
    const result = { restored: 0, deleted: 0, quarantined: 0, skipped: 0, createdAt: verified.header.createdAt }
    backups.merges += Number(isMerge)
    try {
      await this.#pass(verified, (records) => this.#write(records, result))
    } finally {
      backups.merges -= Number(isMerge)
    }
    if (isMerge && (this.#options.prefix ?? '') === '' && verified.header.store === store.name)
      await store.commit((callbacks) => backups.adoptHistory(verified.header.history, callbacks))
    return result
  }

  #write(
    records: readonly EncodedRecord[],
    totals = { restored: 0, deleted: 0, quarantined: 0, skipped: 0 },
  ): Promise<void> {
    return this.#store.commit((callbacks) => {
      const { restored, deleted, quarantined } = this.#store.replica.backups.restore(records, this.#mode, callbacks)
      totals.restored += restored
      totals.deleted += deleted
      totals.quarantined += quarantined
      totals.skipped += records.length - restored - deleted - quarantined
    })
  }

  /** Reads the whole backup, and visits the records under the prefix. @param verified - The first pass, if this is the second. */
  async #pass(verified: Pass | undefined, visit: (records: EncodedRecord[]) => unknown): Promise<Pass> {
    const { prefix = '', signal, onProgress } = this.#options
    const chunks = chunksOf(this.#read)
    const decoder = new BackupDecoder(async () => (await chunks.next()).value, this.#label)
    const step = <R>(action: () => Promise<R>): Promise<R> => runStep(this.#store, signal, action)
    try {
      const header = await step(() => decoder.header())
      const first = decoder.checksum
      this.#assertUnchanged(first, verified?.checksums[0])
      this.#assertName(header.store)
      let records = 0
      for (let page = await step(() => decoder.page()); page !== undefined; page = await step(() => decoder.page())) {
        await visit(page.filter(({ key }) => key.startsWith(prefix)))
        records += page.length
        const totalRecords = verified?.records ?? Math.max(records, header.expectedRecords)
        onProgress?.({ phase: verified === undefined ? 'verify' : 'restore', records, totalRecords })
      }
      this.#assertUnchanged(decoder.checksum, verified?.checksums[1])
      return { header, records, checksums: [first, decoder.checksum] }
    } finally {
      void chunks.return(undefined).catch(() => {}) // not awaited, because a read may be stuck
    }
  }

  #assertName(name: string): void {
    const { fromStore = this.#store.name } = this.#options
    if (name === fromStore) return
    const advice = 'to restore it into this store anyway, pass that name as fromStore (--from-store)'
    throw badOption(`${this.#label} is from store "${escapeForTerminal(name)}", not "${fromStore}": ${advice}`)
  }

  #assertUnchanged(checksum: number, expected: number | undefined): void {
    if (expected !== undefined && checksum !== expected)
      throw new HearsayError('ERR_CORRUPT', `${this.#label} has changed since it was verified: restore it again`)
  }
}

async function* chunksOf(read: BackupReader): AsyncGenerator<Uint8Array, undefined> {
  const chunks = Object(read()) as ReturnType<BackupReader>
  const problem = 'the function must return an iterable of Uint8Array chunks, such as a readable stream'
  if (!(Symbol.asyncIterator in chunks || Symbol.iterator in chunks)) throw badOption(problem)
  for await (const chunk of chunks) {
    if (!ArrayBuffer.isView(chunk)) throw badOption(problem)
    yield chunk
  }
  return undefined
}
