import { access, constants, rename, rm, stat, statfs } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { HearsayError } from 'hearsay-common'
import { fileError, PRIVATE_FILE_MODE } from 'hearsay-common/io'
import { checkPeerVersion, flushFolder, optionalDependencyError } from 'hearsay-common/node'
import type { RootDatabaseOptions } from 'lmdb'
import type { Lock } from '../../host/host.ts'
import { RECORDS_FILE } from '../../plugin-api/shared-folder.ts'
import { openOnThread, type ThreadWriter } from './commit-thread.ts'
import { FileAnchor } from './file-anchor.ts'
import { tryLock } from './folder-lock.ts'
import { Journal } from './journal.ts'
import { keyEncoder, recordEncoder } from './lmdb-codec.ts'
import { assertIntact, inUseError } from './lmdb-integrity.ts'
import { assertLayout, LAYOUT, LAYOUT_KEY, type LmdbDatabase } from './lmdb-layout.ts'
import { loadSystemCalls } from './system-calls.ts'

/** A database and the resources that close with it. */
export interface OpenDatabase {
  readonly database: LmdbDatabase
  readonly journal: Journal
  readonly lock: Lock
  readonly anchor: FileAnchor
  /** Undefined if commits must use libuv's thread pool. */
  readonly writer: ThreadWriter | undefined
}

const OPTIONS: RootDatabaseOptions & { readonly permissionsMode: number; readonly txnStartThreshold: number } = {
  /** The file permissions of the database and its lock file. This option is missing from lmdb's type declarations. */
  permissionsMode: PRIVATE_FILE_MODE,
  noSubdir: true,
  /**
   * With `false`, a commit finishes only after it is flushed to disk. With `true`, crash recovery would depend on LMDB
   * detecting a reboot.
   */
  overlappingSync: false,
  /** Each `batch` call is exactly one transaction. */
  eventTurnBatching: false,
  /** See {@link commit}. */
  txnStartThreshold: 1,
  /** See {@link readLayout}. */
  maxReaders: 1,
  /**
   * On 64-bit Linux, starts with a large memory map, because LMDB leaks the old map each time the map grows. On other
   * systems, a large map could exhaust the address space or enlarge the file.
   */
  ...(process.platform === 'linux' && process.arch.endsWith('64') && { mapSize: 2 ** 30 }),
}

const THREAD_OPTIONS: RootDatabaseOptions = { ...OPTIONS, encoding: 'binary', keyEncoding: 'binary' }

/** The error code `MDB_READERS_FULL`. */
const READERS_FULL = -30_790

/** The minimum free disk space. On a full disk, a write to LMDB's memory-mapped file can kill the process. */
const MIN_FREE_BYTES = 1 << 16

/**
 * Locks `folder`, and opens its database. Creates the folder and the database if necessary. Release the lock only after
 * the database has closed, because LMDB fails if one process opens a file while another closes it.
 * @throws {HearsayError} See {@link LmdbStorage.open}.
 */
export async function openDatabase(folder: string): Promise<OpenDatabase> {
  const path = join(folder, RECORDS_FILE)
  const open = await loadLmdb()
  let lock: Lock | undefined
  let database: LmdbDatabase | undefined
  try {
    const parent = dirname(resolve(folder))
    if (!(await exists(folder)) && (await exists(parent))) await assertFreeSpace(parent) // so that no empty folder remains
    lock = await tryLock(folder)
    if (lock === undefined) throw inUseError(path)
    const isNew = !(await exists(path))
    const lockFile = await stat(`${path}-lock`).catch(() => undefined)
    if (isNew || !lockFile?.blocks) await assertFreeSpace(folder) // otherwise, opening allocates nothing
    if (isNew) await create(open, path)
    await assertWritableFile(path)
    if (lockFile !== undefined) await assertWritableFile(`${path}-lock`)
    await assertIntact(path)
    await flushFolder(folder)
    database = open(path)
    assertLayout(readLayout(database, path), path)
    const journal = new Journal(database, path)
    return { database, journal, lock, anchor: new FileAnchor(path), writer: await openOnThread(path, THREAD_OPTIONS) }
  } catch (error) {
    await database?.close()
    await lock?.close()
    throw fileError(error, path)
  }
}

/** Throws `ERR_DISK_FULL` if the file system of `folder` has less than 64 KiB free. */
export async function assertFreeSpace(folder: string): Promise<void> {
  const { bavail, bsize } = await statfs(folder)
  const freeBytes = bavail * bsize
  if (freeBytes >= MIN_FREE_BYTES) return
  const advice = `a store needs at least ${MIN_FREE_BYTES}: free up space`
  throw new HearsayError('ERR_DISK_FULL', `${folder}: only ${freeBytes} bytes are free, but ${advice}`)
}

/**
 * Commits writes in one transaction on libuv's thread pool. lmdb would start it from the global `setImmediate`, which
 * fake timers replace. An empty second batch exceeds `txnStartThreshold`, and so starts it at once.
 */
export async function commit(database: LmdbDatabase, write: () => void): Promise<void> {
  await Promise.all([database.batch(write), database.batch(() => {})])
}

type OpenLmdb = (path: string) => LmdbDatabase

/** Loads the native modules on demand, so that only durable stores need them. Returns a function that opens a file. */
export async function loadLmdb(feature = 'a durable store'): Promise<OpenLmdb> {
  checkPeerVersion('lmdb', feature)
  let lmdb: typeof import('lmdb')
  try {
    lmdb = await import('lmdb')
  } catch (cause) {
    throw optionalDependencyError('lmdb', feature, cause)
  }
  const open: OpenLmdb = (path) => lmdb.open(path, { ...OPTIONS, encoder: recordEncoder, keyEncoder })
  if (process.platform === 'win32') return open // there, LMDB's handles are not inheritable
  const system = await loadSystemCalls()
  return (path) => system.withoutInheritance(() => open(path)) // LMDB opens its data file without O_CLOEXEC
}

/** Checks that a file is writable. The lmdb package can crash the process if it fails to open a file. */
async function assertWritableFile(path: string): Promise<void> {
  if (!(await stat(path)).isFile()) throw new HearsayError('ERR_FILE', `${path} is not a regular file: move it away`)
  await access(path, constants.R_OK | constants.W_OK)
}

function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  )
}

/** Creates the database under a temporary name, so that a crash never leaves a partly written file at `path`. */
async function create(open: OpenLmdb, path: string): Promise<void> {
  const tempPath = `${path}-new`
  const clean = () => Promise.all([tempPath, `${tempPath}-lock`].map((file) => rm(file, { force: true })))
  await clean()
  try {
    const database = open(tempPath)
    await commit(database, () => void database.put(LAYOUT_KEY, Buffer.of(LAYOUT)))
    await database.close()
    await rename(tempPath, path)
  } finally {
    await clean()
  }
}

/**
 * Reads the layout version. Throws `ERR_BUSY` if the database has another reader, as it can if the folder's lock was
 * removed. Without `readerList()`, LMDB blocks for ten seconds if that reader has the same pid in another container.
 * Without `numReaders`, two processes could open the database if its lock file allows several readers.
 */
function readLayout(database: LmdbDatabase, path: string): number | undefined {
  try {
    if (database.readerList().includes('no active readers')) {
      const layout = database.get(LAYOUT_KEY)?.[0]
      const { numReaders } = database.getStats() as { readonly numReaders: number }
      if (numReaders === 1) return layout
    }
  } catch (error) {
    if ((error as { readonly code?: unknown }).code !== READERS_FULL) throw error
  }
  throw inUseError(path)
}
