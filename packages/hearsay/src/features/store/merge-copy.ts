import { sameBytes } from 'hearsay-common'
import type { RecordStorage } from '../../core/record-storage.ts'
import type { Context } from '../../plugin-api/context.ts'
import { DeletionHistory } from './protocol/replica/deletion-history.ts'
import type { WriteCallbacks } from './protocol/replica/entry.ts'
import { FirstSync } from './protocol/replica/first-sync.ts'
import { FIRST_KEY, METADATA_KEYS } from './protocol/replica/keys.ts'
import { Quarantine } from './protocol/replica/quarantine.ts'
import { storedKeys } from './protocol/replica/record-table.ts'
import type { StoreReplica } from './protocol/replica/store-replica.ts'

/** The limits of one step, which keep it to a few milliseconds. A signature takes much longer than a record. */
const PAGE = { records: 1024, signedRecords: 32, bytes: 262_144 } as const

/** The parts of an open store that a merge needs. */
interface Target {
  readonly context: Context
  readonly replica: StoreReplica
  save(apply: (callbacks: WriteCallbacks) => void): Promise<void>
  markComplete(): Promise<void>
}

/**
 * Merges another worker's copy of a store, like a sync with a peer. Resolves with whether that copy is no longer needed.
 * @param own - The storage of `store`.
 */
export async function mergeCopy(store: Target, own: RecordStorage, other: RecordStorage): Promise<boolean> {
  const { replica, context } = store
  const [ours, theirs] = [own, other].map((storage) => storage.get(METADATA_KEYS.identity))
  if (ours === undefined || theirs === undefined || !sameBytes(ours, theirs)) return theirs === undefined
  const { tombstoneMs } = replica.options
  const isEmpty = replica.size + replica.tombstones === 0
  const wasComplete = replica.isComplete && !isEmpty
  const maxRecords = replica.signatures === undefined ? PAGE.records : PAGE.signedRecords
  let isWhole = true
  let count = 0
  let page: Uint8Array[] = []
  let bytes = 0
  const mergePage = async (): Promise<void> => {
    await store.save(({ onDurable }) => (isWhole = replica.mergeCopied(page, !wasComplete, onDurable) && isWhole))
    await new Promise<void>((resolve) => context.host.defer(resolve))
    page = []
    bytes = 0
  }
  for (const key of storedKeys(other, FIRST_KEY)) {
    const record = other.get(key) as Uint8Array
    count++
    bytes += record.length
    if (page.push(record) === maxRecords || bytes >= PAGE.bytes) await mergePage()
  }
  if (page.length > 0) await mergePage()
  if (!isWhole) return false
  if (count > 0 && new FirstSync(other, tombstoneMs, true).partialUntilMs <= context.host.wallClock()) {
    const history = new DeletionHistory(other, tombstoneMs).encode()
    await store.save((callbacks) => replica.backups.adoptHistory(history, callbacks))
    await store.markComplete()
  }
  return new Quarantine(other).size === 0
}
