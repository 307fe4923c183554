import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { HearsayError } from 'hearsay-common'
import { RECORDS_FILE } from './lmdb-file.ts'

const COPY_NAME = /^worker-\d+$/

/**
 * Opens one of the copies in a folder that the workers of a host share: the most recently written one that no other
 * process has open. The first copy is the folder itself, and the others are its subfolders `worker-2`, `worker-3` and
 * so on.
 *
 * A copy cannot belong to a port, because a reload moves the workers to other ports. After the next restart they would
 * be back on the first ports, with the data from before the reload.
 *
 * @param maxCopies - The number of workers that can run at once.
 * @param open - Opens one copy. Rejects with `ERR_BUSY` if it is in use.
 */
export async function openNewestCopy<T>(
  folder: string,
  maxCopies: number,
  open: (copy: string) => Promise<T>,
): Promise<T> {
  const names = await readdir(folder).catch(() => []) // `open` creates the folder, or reports why it cannot
  const existing = [folder, ...names.filter((name) => COPY_NAME.test(name)).map((name) => join(folder, name))]
  const dated = await Promise.all(existing.map(async (copy) => ({ copy, at: await writtenAt(copy) })))
  const newestFirst = dated.sort((a, b) => b.at - a.at).map(({ copy }) => copy)
  const all = Array.from({ length: maxCopies - 1 }, (_, i) => join(folder, `worker-${i + 2}`))
  let busy: unknown
  for (const copy of new Set([...newestFirst, ...all])) {
    try {
      return await open(copy)
    } catch (error) {
      if (!(error instanceof HearsayError) || error.code !== 'ERR_BUSY') throw error
      busy = error
    }
  }
  throw busy
}

function writtenAt(copy: string): Promise<number> {
  return stat(join(copy, RECORDS_FILE)).then(
    ({ mtimeMs }) => mtimeMs,
    () => 0,
  )
}
