import { readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { HearsayError } from 'hearsay-common'
import { fileError, PRIVATE_FILE_MODE } from 'hearsay-common/io'
import { flushFolder } from 'hearsay-common/node'
import type { ClosableStorage } from '../../host/host.ts'
import { RECORDS_FILE } from './lmdb-file.ts'

const COPY_NAME = /^worker-\d+$/
/** Marks a copy that has been written recently only because it was catching up with a newer one. */
const SYNCING_FILE = 'syncing'

/**
 * Opens one of the copies in a folder that the workers of a host share: the newest one that no other process has open.
 * The first copy is the folder itself, and the others are its subfolders `worker-2`, `worker-3` and so on.
 *
 * A copy cannot belong to a port, because a reload moves the workers to other ports. After the next restart they would
 * be back on the first ports, with the data from before the reload.
 *
 * @param maxCopies - The number of workers that can run at once. With 1, only the newest copy is tried.
 * @param open - Opens one copy. Rejects with `ERR_BUSY` if it is in use.
 * @param own - The copy that this node has opened before. No other is tried then.
 */
export async function openNewestCopy(
  folder: string,
  maxCopies: number,
  open: (copy: string) => Promise<ClosableStorage>,
  own?: string,
): Promise<ClosableStorage> {
  const names = await readdir(folder).catch(() => []) // `open` creates the folder, or reports why it cannot
  const existing = [folder, ...names.filter((name) => COPY_NAME.test(name)).map((name) => join(folder, name))]
  const ranked = (await Promise.all(existing.map(inspect))).sort(
    (a, b) => Number(a.isSyncing) - Number(b.isSyncing) || b.writtenAt - a.writtenAt,
  )
  const all = Array.from({ length: maxCopies - 1 }, (_, i) => join(folder, `worker-${i + 2}`))
  const candidates = [...new Set([...ranked.map(({ copy }) => copy), ...all])].slice(0, maxCopies)
  const newest = ranked[0]?.isSyncing === false ? ranked[0].copy : undefined
  let busy: unknown
  for (const copy of own === undefined ? candidates : [own]) {
    try {
      return await asCopy(await open(copy), copy, copy !== newest)
    } catch (error) {
      if (!(error instanceof HearsayError) || error.code !== 'ERR_BUSY') throw error
      busy = error
    }
  }
  throw busy
}

async function asCopy(storage: ClosableStorage, folder: string, isBehind: boolean): Promise<ClosableStorage> {
  const marker = join(folder, SYNCING_FILE)
  const onSynced = (): Promise<void> => rm(marker, { force: true }).then(() => flushFolder(folder))
  try {
    if (isBehind) await writeFile(marker, '', { mode: PRIVATE_FILE_MODE }).then(() => flushFolder(folder))
  } catch (error) {
    await storage.close?.()
    throw fileError(error, marker)
  }
  return Object.assign(storage, { copy: { folder, onSynced: isBehind ? onSynced : undefined } })
}

async function inspect(copy: string): Promise<{ copy: string; isSyncing: boolean; writtenAt: number }> {
  const [records, marker] = await Promise.all(
    [RECORDS_FILE, SYNCING_FILE].map((name) => stat(join(copy, name)).catch(() => undefined)),
  )
  return { copy, isSyncing: marker !== undefined, writtenAt: records?.mtimeMs ?? 0 }
}
