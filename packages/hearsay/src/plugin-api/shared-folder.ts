/**
 * Folders that the workers of a host share. Each worker opens one copy of the replica: the newest one that no other
 * process has open.
 *
 * A copy cannot belong to a port, because a reload moves the workers to other ports. Nor does the newest copy have every
 * write, so the replica must merge the others: see `SiblingCopies`.
 */
import { HearsayError, toHex } from 'hearsay-common'
import { fileError } from 'hearsay-common/io'
import type { RecordStorage } from '../core/record-storage.ts'
import type { ClosableStorage, Host } from '../host/host.ts'

/** The name of the database file in a storage's folder. A simulated disk has only the folder. */
export const RECORDS_FILE = 'records.mdb'
const COPY_NAME = /^worker-[\da-f]+$/
/** Marks a copy that has been emptied, because another one has its content. */
const EMPTY_FILE = 'empty'

/** The parts of a host that hold copies. Its `openStorage()` opens exactly the given folder. */
type Disk = Pick<Host, 'files' | 'openStorage'>
type OnFailure = (error: Error) => void

/**
 * The folders that a node opens with the option `durable`. The first copy is the folder itself, and the others are its
 * subfolders `worker-2`, `worker-3` and so on.
 */
export class SharedFolders {
  readonly #disk: Disk
  readonly #maxCopies: number
  /** The copy that this node has open in each folder. */
  readonly #own = new Map<string, string>()

  /** @param maxWorkers - The number of workers that can run at once. With 1, only the newest copy is tried. */
  constructor(disk: Disk, maxWorkers: number) {
    this.#disk = disk
    this.#maxCopies = 2 * maxWorkers - 1 // each of the other workers may be merging a second copy
  }

  /** @throws {HearsayError} `ERR_BUSY` if this node has the folder open already; the errors of `openStorage()`. */
  async open(folder: string, onFailure: OnFailure): Promise<ClosableStorage> {
    const { used } = await listCopies(this.#disk, folder)
    const numbered = Array.from({ length: this.#maxCopies - 1 }, (_, i) => `${folder}/worker-${i + 2}`)
    const own = this.#own.get(folder)
    const candidates = own === undefined ? [...new Set([...used, folder, ...numbered])] : [own]
    const storage = await openFirstIdle(this.#disk, folder, candidates.slice(0, this.#maxCopies), used, onFailure)
    const close = storage.close?.bind(storage)
    let closing: Promise<void> | undefined
    this.#own.set(folder, storage.copy?.folder ?? folder)
    storage.close = () => (closing ??= Promise.resolve(close?.()).finally(() => this.#own.delete(folder)))
    return storage
  }
}

/** Returns a name for a copy that nobody can guess, in case a web server serves the folder. */
export function secretCopyName({ crypto }: Pick<Host, 'crypto'>): string {
  return `worker-${toHex(crypto.randomBytes(8))}`
}

/**
 * Opens a copy in an existing folder of the data directory. Any number of processes can have one.
 * @throws {HearsayError} The errors of `openStorage()`, except `ERR_BUSY`.
 */
export async function openSecretCopy(host: Host, folder: string, onFailure: OnFailure): Promise<ClosableStorage> {
  const { used, emptied } = await listCopies(host, folder)
  const candidates = (function* () {
    yield* [...used, ...emptied]
    for (;;) yield `${folder}/${secretCopyName(host)}`
  })()
  return openFirstIdle(host, folder, candidates, used, onFailure)
}

async function openFirstIdle(
  disk: Disk,
  folder: string,
  candidates: Iterable<string>,
  used: readonly string[],
  onFailure: OnFailure,
): Promise<ClosableStorage> {
  let busy: unknown
  for (const copy of candidates) {
    const storage = await openUnlessBusy(disk, copy, onFailure, (error) => (busy = error))
    if (storage === undefined) continue
    const marker = `${copy}/${EMPTY_FILE}`
    try {
      await disk.files.remove(marker).then(() => disk.files.syncFolderOf(marker))
    } catch (error) {
      await storage.close?.()
      throw fileError(error, marker)
    }
    const mergeOthers = (merge: (other: RecordStorage) => Promise<boolean>) => mergeIdle(disk, folder, copy, merge)
    const hasOthers = used.some((other) => other !== copy)
    return Object.assign(storage, { copy: { folder: copy, hasOthers, mergeOthers } })
  }
  throw busy
}

async function mergeIdle(
  disk: Disk,
  folder: string,
  own: string,
  merge: (other: RecordStorage) => Promise<boolean>,
): Promise<number> {
  let inUse = 0
  const ignore = (): void => {}
  const kept = new Set([own])
  const emptied = new Set<string>()
  // Meanwhile, a worker may move the content of a listed copy to one that was not listed.
  for (;;) {
    const copies = (await listCopies(disk, folder)).used.filter((copy) => !kept.has(copy))
    if (copies.length === 0) return inUse
    for (const copy of copies) {
      const storage = await openUnlessBusy(disk, copy, ignore, () => inUse++)
      try {
        if (storage === undefined || !(await merge(storage))) kept.add(copy)
        else {
          await storage.clear?.()
          await (await disk.files.open(`${copy}/${EMPTY_FILE}`, 'w')).close()
          // A copy that a worker has taken since is visited again, but only once.
          ;(emptied.has(copy) ? kept : emptied).add(copy)
        }
      } catch (error) {
        throw fileError(error, copy)
      } finally {
        await storage?.close?.()
      }
    }
  }
}

function openUnlessBusy(
  disk: Disk,
  copy: string,
  onFailure: OnFailure,
  onBusy: (error: HearsayError) => unknown,
): Promise<ClosableStorage | undefined> {
  return disk.openStorage(copy, onFailure).catch((error: unknown) => {
    if (!(error instanceof HearsayError) || error.code !== 'ERR_BUSY') throw error
    return void onBusy(error)
  })
}

/**
 * Lists the copies that may have records, the newest first, and the copies that have been emptied.
 * @param mustRead - Whether to reject if the folder exists, but cannot be listed. Otherwise opening it reports that.
 */
export async function listCopies(
  { files }: Pick<Disk, 'files'>,
  folder: string,
  mustRead = false,
): Promise<Record<'used' | 'emptied', string[]>> {
  const names = await files.list(folder).catch((error: unknown): string[] => {
    if (mustRead && Reflect.get(Object(error), 'code') !== 'ENOENT') throw fileError(error, folder)
    return []
  })
  if (mustRead && names.length === 0) return { used: [], emptied: [] }
  const paths = names.filter((name) => COPY_NAME.test(name)).map((name) => `${folder}/${name}`)
  const copies = await Promise.all(
    [folder, ...paths].map(async (path) => {
      const [records, marker] = await Promise.all(
        [RECORDS_FILE, EMPTY_FILE].map((name) => files.stat(`${path}/${name}`).catch(() => undefined)),
      )
      if (path === folder && records === undefined && !names.includes('worker-2')) return []
      return { path, writtenAt: records?.modifiedAtMs ?? 0, isEmptied: marker !== undefined }
    }),
  )
  const sorted = copies.flat().sort((a, b) => b.writtenAt - a.writtenAt)
  return {
    used: sorted.flatMap(({ path, isEmptied }) => (isEmptied ? [] : path)),
    emptied: sorted.flatMap(({ path, isEmptied }) => (isEmptied ? path : [])),
  }
}
