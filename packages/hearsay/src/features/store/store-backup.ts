import { HearsayError } from 'hearsay-common'
import {
  type BackupKind,
  type BackupOptions,
  type BackupResult,
  type BackupSubject,
  type BackupWriter,
  checkBackup,
  writeBackup,
} from '../backup/index.ts'
import type { OpenStore } from './open-store.ts'
import type { EncodedHistory } from './protocol/replica/deletion-history.ts'
import { isKey } from './protocol/replica/keys.ts'
import { decodeRecord, type EncodedRecord, hasValue } from './protocol/replica/record.ts'

/** A store's backup has its deletion history, and its records in key order. */
export const STORE_BACKUP: BackupKind<EncodedHistory, EncodedRecord> = {
  noun: 'store',
  writeDetails(into, { settled, recent }) {
    into.bytes(settled)
    into.bytes(recent)
  },
  readDetails: (from) => ({ settled: from.bytes('the history'), recent: from.bytes('the history') }),
  writeRecord: (into, { bytes }) => into.bytes(bytes),
  readRecord(from, previousKey) {
    const record = decodeRecord(from.bytes('a record'))
    return isKey(record.key) && record.key > previousKey ? record : from.fail('a key is invalid or out of order')
  },
  hasValue,
}

/** Describes a store to the code that it shares with maps. */
export function subjectOf<T>(store: OpenStore<T>): BackupSubject<EncodedHistory, EncodedRecord> {
  const { name, context, pending } = store
  return { kind: STORE_BACKUP, name, host: context.host, pending, assertOpen: () => store.assertOpen() }
}

/** Implements `store.backup()`. */
export async function backUpStore<T>(
  store: OpenStore<T>,
  target: string | BackupWriter,
  options: BackupOptions,
): Promise<BackupResult> {
  const { replica } = store
  checkBackup(target, options)
  store.assertOpen()
  if (options.force !== true) assertCaughtUp(store)
  return writeBackup(subjectOf(store), target, options, async () =>
    store.read(() => ({
      expectedRecords: replica.size + replica.tombstones,
      details: replica.backups.encodeHistory(),
      pages: pagesOf(store),
    })),
  )
}

function assertCaughtUp<T>({ name, replica, multiplexed }: OpenStore<T>): void {
  if (replica.isComplete && !multiplexed.isCatchingUp) return
  const problem = `store "${name}" has not caught up with its cluster, so a backup could lack keys`
  const advice = 'wait until the node has joined and the store is ready, use another replica, or pass force (--force)'
  throw new HearsayError('ERR_NOT_CAUGHT_UP', `${problem}: ${advice}`)
}

function* pagesOf<T>(store: OpenStore<T>): Generator<readonly EncodedRecord[]> {
  let from: string | undefined
  do {
    const page = store.read(() => store.replica.backups.readPage(from))
    yield page.records
    from = page.next
  } while (from !== undefined)
}
