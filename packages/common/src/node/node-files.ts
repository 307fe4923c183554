import { readdirSync, readFileSync, type Stats, statSync } from 'node:fs'
import { type FileHandle as NativeHandle, mkdir, open, readdir, rename, rm, stat, statfs } from 'node:fs/promises'
import { dirname, resolve, sep } from 'node:path'
import { HearsayError } from '../error-classes.ts'
import { type FileHandle, type FileStatus, type FileSystem, PRIVATE_FILE_MODE } from '../io/file-system.ts'
import { errorCode } from './bind-error.ts'
import { plainView } from './plain-view.ts'

/** The unit of `Stats.blocks`. */
const BLOCK_BYTES = 512

type WriteGuard = (path: string) => Promise<unknown> | undefined

/**
 * For each absolute folder path, a function that runs before a write below it, and rejects to prevent the write. The
 * map is global, because each package bundles its own copy of this module.
 */
export const WRITE_GUARDS: Map<string, WriteGuard> = ((globalThis as Record<symbol, Map<string, WriteGuard>>)[
  Symbol.for('hearsay.writeGuards')
] ??= new Map())

/** Rejects if one of the {@link WRITE_GUARDS} forbids a write to `path`. */
async function assertMayWrite(path: string): Promise<void> {
  for (const [folder, guard] of WRITE_GUARDS) if (resolve(path).startsWith(folder + sep)) await guard(resolve(path))
}

/** The machine's file system. */
export const NODE_FILES: FileSystem = {
  async open(path, flags) {
    if (flags !== 'r') await assertMayWrite(path)
    return toFileHandle(await open(path, flags, PRIVATE_FILE_MODE))
  },
  stat: (path) =>
    stat(path).then(toFileStatus, (error: unknown) => {
      if (errorCode(error) === 'ENOENT') return undefined
      throw error
    }),
  rename: (from, to) => assertMayWrite(to).then(() => rename(from, to)),
  remove: (path) => assertMayWrite(path).then(() => rm(path, { force: true })),
  createFolder: async (path) => void (await createFolder(path)),
  list: (path) => readdir(path),
  syncFolderOf: (path) => flushFolder(dirname(path)),
  freeBytes: (path) =>
    statfs(dirname(path)).then(
      ({ bavail, bsize }) => bavail * bsize,
      () => undefined,
    ),
  statSync: (path) => {
    const stats = statSync(path, { throwIfNoEntry: false })
    return stats && toFileStatus(stats)
  },
  listSync: (path) => readdirSync(path),
  readFileSync: (path) => plainView(readFileSync(path)),
  resolve: (path) => resolve(path),
}

/**
 * Calls fsync on a directory so that new entries survive a power loss. Does nothing on Windows, which has no
 * equivalent.
 */
export async function flushFolder(folder: string): Promise<void> {
  if (process.platform === 'win32') return
  const handle = await open(folder, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}

/** Wraps a Node.js file handle. Reads and writes loop, because one system call may transfer only some of the bytes. */
function toFileHandle(handle: NativeHandle): FileHandle {
  return {
    async read(buffer, position) {
      let done = 0
      while (done < buffer.length) {
        const { bytesRead } = await handle.read(buffer, done, buffer.length - done, position + done)
        if (bytesRead === 0) break
        done += bytesRead
      }
      return done
    },
    async write(bytes, position) {
      for (let done = 0; done < bytes.length; ) {
        const at = position === undefined ? null : position + done
        done += (await handle.write(bytes, done, bytes.length - done, at)).bytesWritten
      }
    },
    truncate: (size) => handle.truncate(size),
    sync: () => handle.sync(),
    stat: async () => toFileStatus(await handle.stat()),
    close: () => handle.close(),
  }
}

function toFileStatus(stats: Stats): FileStatus {
  return {
    isFile: stats.isFile(),
    size: stats.size,
    allocatedBytes: stats.blocks * BLOCK_BYTES,
    modifiedAtMs: stats.mtimeMs,
    id: `${stats.dev}:${stats.ino}`,
  }
}

/**
 * Creates a folder that only this user can access. An existing folder is left as it is. The parent folder must exist.
 * The parent is synced to disk, so that the new folder survives a power loss.
 * @returns Whether this call has created the folder.
 */
export async function createFolder(folder: string): Promise<boolean> {
  await assertMayWrite(folder)
  let isNew = true
  await mkdir(folder, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT')
      throw new HearsayError(
        'ERR_NO_SUCH_FILE',
        `cannot create ${folder}: its parent directory does not exist, so correct the path or create that directory`,
        {
          cause: error,
        },
      )
    if (error.code !== 'EEXIST') throw error
    isNew = false
  })
  await flushFolder(dirname(folder)).catch(() => {}) // if the parent is unreadable, this process did not create the folder
  return isNew
}
