import { readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { HearsayError } from 'hearsay-common'
import { fileError, PRIVATE_FILE_MODE } from 'hearsay-common/io'
import { flushFolder } from 'hearsay-common/node'
import type { RecordStorage } from '../../core/record-storage.ts'
import type { ClosableStorage } from '../../host/host.ts'
import { RECORDS_FILE } from './lmdb-file.ts'
import { LmdbStorage, type LmdbStorageOptions } from './lmdb-storage.ts'

const COPY_NAME = /^worker-\d+$/
/** Marks a copy that has been emptied, because another one has its content. */
const EMPTY_FILE = 'empty'

/**
 * Opens one of the copies in a folder that the workers of a host share: the newest one that no other process has open.
 * The first copy is the folder itself, and the others are its subfolders `worker-2`, `worker-3` and so on.
 *
 * A copy cannot belong to a port, because a reload moves the workers to other ports. Nor does the newest copy have every
 * write, so the replica must merge the others: see `SiblingCopies`.
 *
 * @param maxWorkers - The number of workers that can run at once. With 1, only the newest copy is tried.
 * @param own - The copy that this node has opened before. No other is tried then.
 */
export async function openNewestCopy(
  folder: string,
  maxWorkers: number,
  options: LmdbStorageOptions,
  own?: string,
): Promise<ClosableStorage> {
  const maxCopies = 2 * maxWorkers - 1 // each of the other workers may be merging a second copy
  const all = Array.from({ length: maxCopies - 1 }, (_, i) => join(folder, `worker-${i + 2}`))
  const candidates = [...new Set([...(await listUsed(folder)), folder, ...all])].slice(0, maxCopies)
  let busy: unknown
  for (const copy of own === undefined ? candidates : [own]) {
    const storage = await openUnlessBusy(copy, options, (error) => (busy = error))
    if (storage === undefined) continue
    const marker = join(copy, EMPTY_FILE)
    try {
      await rm(marker, { force: true }).then(() => flushFolder(copy))
    } catch (error) {
      await storage.close()
      throw fileError(error, marker)
    }
    const mergeOthers = (merge: (other: RecordStorage) => Promise<boolean>) => mergeIdle(folder, copy, merge)
    return Object.assign(storage, { copy: { folder: copy, mergeOthers } })
  }
  throw busy
}

async function mergeIdle(
  folder: string,
  own: string,
  merge: (other: RecordStorage) => Promise<boolean>,
): Promise<number> {
  let inUse = 0
  for (const copy of await listUsed(folder)) {
    const storage = copy !== own && (await openUnlessBusy(copy, { onFailure: () => {} }, () => inUse++))
    if (!storage) continue
    try {
      if (!(await merge(storage))) continue
      await storage.clear()
      await writeFile(join(copy, EMPTY_FILE), '', { mode: PRIVATE_FILE_MODE })
    } catch (error) {
      throw fileError(error, copy)
    } finally {
      await storage.close()
    }
  }
  return inUse
}

function openUnlessBusy(
  copy: string,
  options: LmdbStorageOptions,
  onBusy: (error: HearsayError) => unknown,
): Promise<LmdbStorage | undefined> {
  return LmdbStorage.open(copy, options).catch((error: unknown) => {
    if (!(error instanceof HearsayError) || error.code !== 'ERR_BUSY') throw error
    return void onBusy(error)
  })
}

/** Lists the copies that may have records, the newest first. */
async function listUsed(folder: string): Promise<string[]> {
  const names = await readdir(folder).catch(() => []) // opening creates the folder, or reports why it cannot
  const copies = [folder, ...names.filter((name) => COPY_NAME.test(name)).map((name) => join(folder, name))]
  const used = await Promise.all(
    copies.map(async (copy) => {
      const [records, marker] = await Promise.all(
        [RECORDS_FILE, EMPTY_FILE].map((name) => stat(join(copy, name)).catch(() => undefined)),
      )
      return records === undefined || marker !== undefined ? [] : { copy, writtenAt: records.mtimeMs }
    }),
  )
  return used
    .flat()
    .sort((a, b) => b.writtenAt - a.writtenAt)
    .map(({ copy }) => copy)
}
