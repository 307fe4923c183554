import { errorMessage } from 'hearsay-common'
import { hasChecksum } from '../../core/record-checksum.ts'
import type { Context } from '../../plugin-api/context.ts'
import {
  type CopyMerge,
  hashRows,
  type Page,
  readRows,
  type Row,
  UnreadableCopyError,
} from '../../plugin-api/stored-copies/index.ts'
import { DeletionHistory } from './protocol/replica/deletion-history.ts'
import type { WriteCallbacks } from './protocol/replica/entry.ts'
import { FirstSync } from './protocol/replica/first-sync.ts'
import { FIRST_KEY, METADATA_KEYS } from './protocol/replica/keys.ts'
import { MemoryStorage } from './protocol/replica/storage.ts'
import type { StoreReplica } from './protocol/replica/store-replica.ts'
import { claimStorage } from './store-identity.ts'

/** The number of signed records that are verified in one turn of the event loop. */
const SIGNED_RECORDS = 32
const METADATA: readonly string[] = Object.values(METADATA_KEYS)

/** The parts of an open store that a merge needs. */
interface Target {
  readonly name: string
  readonly context: Context
  readonly replica: StoreReplica
  read<R>(action: () => R): R
  save(apply: (callbacks: WriteCallbacks) => void): Promise<void>
  markComplete(): Promise<void>
}

/** Merges another member's closed copy of a store. The outcome is that of a sync with that member in both directions. */
export class ClosedCopyMerge implements CopyMerge {
  readonly #store: Target
  /** The copy's own state, which comes before its records. */
  readonly #metadata = new MemoryStorage()
  /** Whether the replica is incomplete until it has the whole copy. */
  readonly #lacksOlder: boolean
  /** The copy's deletion history, once all of its metadata has arrived. */
  #history: DeletionHistory | undefined
  #hasRecords = false
  #damaged = 0
  /** Why the replica has rejected a record. */
  #rejection: string | undefined

  constructor(store: Target) {
    const { replica } = store
    this.#store = store
    this.#lacksOlder = !replica.isComplete || replica.size + replica.tombstones === 0
    replica.backups.merges++
  }

  known(from: string): { readonly to: string; readonly hash: Uint8Array } | undefined {
    if (from < FIRST_KEY) return undefined
    const { rows, next } = this.#store.read(() => readRows(this.#store.replica.storage, from))
    return rows.length === 0 ? undefined : { to: next, hash: hashRows(this.#store.context.host, rows) }
  }

  async add({ rows, next, unsaved, hasGap }: Page, from: string): Promise<void> {
    for (const { key, value } of rows ?? []) if (METADATA.includes(key)) this.#metadata.write([[key, value]], () => {})
    if (next !== '' && next < FIRST_KEY) return
    if (from === '' && next === '' && rows?.length === 0) return // its member has ended before the first write
    const history = (this.#history ??= await this.#begin())
    if (rows !== undefined) {
      const records = rows.filter(({ key }) => key >= FIRST_KEY)
      const intact = records.filter(({ value }) => hasChecksum(value)).map(({ value }) => value)
      this.#damaged += records.length - intact.length
      await this.#merge(intact)
      if (history.hasPurged) await this.#quarantineDeleted(history, records, from, next)
    } else this.#hasRecords = true
    if (next === '') await this.#finish(history, unsaved, hasGap)
  }

  end(): void {
    this.#store.replica.backups.merges--
  }

  /** Checks the copy's header, and returns its deletion history. */
  async #begin(): Promise<DeletionHistory> {
    const { name, replica } = this.#store
    const metadata = this.#metadata
    const isStrict = replica.signatures !== undefined
    if (metadata.get(METADATA_KEYS.identity) === undefined) throw new UnreadableCopyError('its header is missing')
    try {
      claimStorage(metadata, name, 'the folder')
    } catch (error) {
      throw new UnreadableCopyError(errorMessage(error))
    }
    const history = new DeletionHistory(metadata, replica.options.tombstoneMs, isStrict)
    // Without these entries, the replica would purge the copy's old tombstones before it knows what they have deleted.
    await this.#store.save((callbacks) => replica.backups.adoptRecentHistory(history.encode(), callbacks))
    return history
  }

  async #merge(records: readonly Uint8Array[]): Promise<void> {
    const { replica } = this.#store
    const step = replica.signatures === undefined ? records.length : SIGNED_RECORDS
    this.#hasRecords ||= records.length > 0
    for (let at = 0; at < records.length; at += step) {
      await this.#store.save(({ onDurable }) => {
        const rejection = replica.mergeClosed(records.slice(at, at + step), this.#lacksOlder, onDurable)
        this.#rejection ??= rejection
      })
      await this.#pause()
    }
  }

  /** Does what the copy's member would do if it got this replica's records between `from` and `to`. */
  async #quarantineDeleted(history: DeletionHistory, records: readonly Row[], from: string, to: string): Promise<void> {
    const { replica } = this.#store
    const theirs = new Map(records.map(({ key, value }) => [key, value]))
    let start = from < FIRST_KEY ? FIRST_KEY : from
    do {
      const { rows, next } = this.#store.read(() => readRows(replica.storage, start, to))
      const keys = rows.map(({ key }) => key)
      this.#store.read(() => replica.quarantineDeleted(keys, history, theirs))
      await this.#pause()
      start = next
    } while (start !== to)
  }

  async #finish(history: DeletionHistory, unsaved: readonly Uint8Array[], hasGap: boolean): Promise<void> {
    const { replica, context } = this.#store
    await this.#merge(unsaved)
    if (this.#rejection !== undefined) throw new UnreadableCopyError(`a record was rejected: ${this.#rejection}`)
    const { partialUntilMs } = new FirstSync(this.#metadata, replica.options.tombstoneMs, true)
    if (!hasGap && partialUntilMs <= context.host.wallClock()) {
      if (this.#damaged === 0) await this.#store.save((done) => replica.backups.adoptHistory(history.encode(), done))
      if (this.#hasRecords) await this.#store.markComplete()
    }
    if (this.#damaged > 0) throw new UnreadableCopyError(`${this.#damaged} of its records are corrupt`)
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#store.context.host.defer(resolve))
  }
}
