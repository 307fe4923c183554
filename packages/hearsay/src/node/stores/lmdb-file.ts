import { randomUUID } from 'node:crypto'
import { access, link, mkdir, rm, statfs } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import type { RootDatabase, RootDatabaseOptions } from 'lmdb'
import { HearsayError } from '../errors.ts'
import { flushFolder } from '../flush-folder.ts'
import { fileError } from '../payloads/file-error.ts'

/** An open database of LMDB, with bytes as keys and values. */
export type LmdbDatabase = RootDatabase<Buffer, Buffer>

const OPTIONS: RootDatabaseOptions = {
  noSubdir: true,
  encoding: 'binary',
  keyEncoding: 'binary',
  /** A commit counts when it is flushed, not before: so nothing depends on how a start after a power loss is recognised. */
  overlappingSync: false,
  /** A transaction is one call, to which nothing is added. */
  eventTurnBatching: false,
  /** Whoever has the only place for a reader has the file. LMDB frees it when the process ends, however that happens. */
  maxReaders: 1,
}

/** What LMDB says when there is no place for another reader. */
const READERS_FULL = -30_790

/** How the file is laid out: records below 1, then their keys, and this number below 0. */
const LAYOUT = 1
const LAYOUT_KEY = Buffer.of(0)

/** LMDB maps files to memory: the system ends a process that touches a page for which the disk has no room. */
const MIN_ROOM_BYTES = 1 << 16

/**
 * Opens the database in a folder, for this caller alone. Folder and database are made if they are not there.
 * @param use what is made of it; if it throws, the database is closed
 * @throws HearsayError, see {@link LmdbStorage.open}
 */
export async function openDatabase<T>(folder: string, use: (database: LmdbDatabase) => T): Promise<T> {
  const path = join(folder, 'records.mdb')
  const lmdb = await loadLmdb()
  try {
    await makeFolder(resolve(folder))
    await assertRoom(folder)
    if (!(await isThere(path))) await create(lmdb, path)
    await flushFolder(folder)
    return await useOrClose(lmdb.open(path, OPTIONS), (database: LmdbDatabase) => {
      take(database, path)
      return use(database)
    })
  } catch (error) {
    throw fileError(error, path)
  }
}

/** @throws HearsayError ERR_DISK_FULL */
export async function assertRoom(folder: string): Promise<void> {
  const { bavail, bsize } = await statfs(folder)
  const room = bavail * bsize
  if (room >= MIN_ROOM_BYTES) return
  const advice = `a store needs ${MIN_ROOM_BYTES} at least: make room and start again`
  throw new HearsayError('ERR_DISK_FULL', `${folder}: there is room for ${room} bytes, ${advice}`)
}

type Lmdb = typeof import('lmdb')

/** Native code, which only those load who have such a store. */
async function loadLmdb(): Promise<Lmdb> {
  try {
    return await import('lmdb')
  } catch (cause) {
    const { platform, arch } = process
    throw new HearsayError('ERR_UNSUPPORTED', `the package lmdb cannot be loaded on ${platform} ${arch}`, { cause })
  }
}

/** Makes a folder that outlives a power loss, unless it is there. Its parent must be. */
export async function makeFolder(folder: string): Promise<void> {
  await mkdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error
  })
  await flushFolder(dirname(folder)).catch(() => {}) // who may not read the parent has not made the folder
}

function isThere(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  )
}

/** LMDB could not open a file of which the disk got only a part. So it gets its name when it is whole. */
async function create(lmdb: Lmdb, path: string): Promise<void> {
  const draft = `${path}-${randomUUID()}`
  try {
    const database: LmdbDatabase = lmdb.open(draft, OPTIONS)
    await database.put(LAYOUT_KEY, Buffer.of(LAYOUT))
    await database.close()
    await link(draft, path) // to rename it would replace what another process has made meanwhile
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  } finally {
    await Promise.all([draft, `${draft}-lock`].map((file) => rm(file, { force: true })))
  }
}

async function useOrClose<T>(database: LmdbDatabase, use: (database: LmdbDatabase) => T): Promise<T> {
  try {
    return use(database)
  } catch (error) {
    await database.close()
    throw error
  }
}

function take(database: LmdbDatabase, path: string): void {
  const layout = layoutOf(database, path)
  if (layout === LAYOUT) return
  if (layout === undefined) throw new HearsayError('ERR_FILE', `${path} is a database, but no store of hearsay`)
  const versions = `it has layout ${layout}, this version knows ${LAYOUT}`
  throw new HearsayError('ERR_UNSUPPORTED', `${path} is of a later version of hearsay (${versions}): update hearsay`)
}

/**
 * The first read takes the place of the reader. Who has it is looked for before, since LMDB waits ten seconds for a
 * process of another container that has the same number; and afterwards, since there are more places if another program
 * has made the lock file.
 */
function layoutOf(database: LmdbDatabase, path: string): number | undefined {
  try {
    if (database.readerList().includes('no active readers')) {
      const layout = database.get(LAYOUT_KEY)?.[0]
      const { numReaders } = database.getStats() as { readonly numReaders: number }
      if (numReaders === 1) return layout
    }
  } catch (error) {
    if ((error as { readonly code?: unknown }).code !== READERS_FULL) throw error
  }
  throw new HearsayError('ERR_BUSY', `${path} is in use by another node: each needs a folder of its own`)
}
