import type { HearsayErrorCode } from '../codes.ts'
import { HearsayError } from '../error-classes.ts'

/** The mode of every file that a node creates. Only the file's owner can read and write it. */
export const PRIVATE_FILE_MODE = 0o600

/**
 * A host's disk: the subset of `node:fs` that plugins need. Errors have the `code` that `node:fs` would give them, such
 * as `ENOENT`.
 */
export interface FileSystem {
  /** Opens a file. If the file is created, only its owner can read and write it. */
  open(path: string, flags: 'r' | 'r+' | 'w' | 'w+' | 'wx' | 'a'): Promise<FileHandle>
  /** Returns `undefined` if the path does not exist. */
  stat(path: string): Promise<FileStatus | undefined>
  rename(from: string, to: string): Promise<void>
  /** Removes a file, if it exists. */
  remove(path: string): Promise<void>
  /** Creates a folder that only its owner can access, unless it exists. The parent folder must exist. */
  createFolder(path: string): Promise<void>
  /** Returns the names of the entries in a folder. */
  list(path: string): Promise<string[]>
  /** Makes the creation or renaming of a file durable, by flushing the folder that contains it. */
  syncFolderOf(path: string): Promise<void>
  /** Returns the number of free bytes on the disk for `path`, or `undefined` if unknown. The path need not exist. */
  freeBytes(path: string): Promise<number | undefined>
  /** Like {@link stat}, but blocking. For use while a node starts. */
  statSync(path: string): FileStatus | undefined
  /** Like {@link list}, but blocking. For small folders. */
  listSync(path: string): string[]
  /** Reads a whole file synchronously. Intended for use during node startup. */
  readFileSync(path: string): Uint8Array
  /** Returns the absolute form of a path. */
  resolve(path: string): string
}

/** An open file. */
export interface FileHandle {
  /**
   * Reads into `buffer`, starting at `position` in the file. Returns the number of bytes read. The buffer is filled
   * completely unless the file ends first.
   */
  read(buffer: Uint8Array, position: number): Promise<number>
  /**
   * Writes all of `bytes` at `position`. Without `position`, writing continues where the previous write ended. If the
   * file was opened with `'a'`, the default position is the end of the file.
   */
  write(bytes: Uint8Array, position?: number): Promise<void>
  truncate(size: number): Promise<void>
  /** Resolves when the file's data is on disk. */
  sync(): Promise<void>
  stat(): Promise<FileStatus>
  close(): Promise<void>
}

/** The metadata of a file. */
export interface FileStatus {
  readonly isFile: boolean
  readonly size: number
  /** The number of bytes that the file occupies on disk. For a sparse file, it is less than `size`. */
  readonly allocatedBytes: number
  readonly modifiedAtMs: number
  /** Identifies the file across renames: the device and inode numbers. */
  readonly id: string
}

const ERRORS_BY_ERRNO: Readonly<Record<string, readonly [HearsayErrorCode, string]>> = {
  ENOENT: ['ERR_NO_SUCH_FILE', 'no such file or directory'],
  ENOSPC: ['ERR_DISK_FULL', 'the disk is full; free up space and try again'],
  EDQUOT: ['ERR_DISK_FULL', 'the disk quota is exceeded; free up space and try again'],
}

/**
 * Converts a file system error to a `HearsayError`, with the original error as its `cause`.
 *
 * @example
 * console.log(fileError(error, 'state').code)
 */
export function fileError(error: unknown, path: string): HearsayError {
  if (error instanceof HearsayError) return error
  const { code = '', message } = error as NodeJS.ErrnoException
  const [errorCode, reason] = ERRORS_BY_ERRNO[code] ?? ['ERR_FILE', message]
  return new HearsayError(errorCode, `${path}: ${reason}`, { cause: error })
}

/** Returns whether an error was caused by a full, read-only or broken disk, as opposed to a wrong path or permission. */
export function isDiskFailure(error: unknown): boolean {
  const { code = '', cause } = error as NodeJS.ErrnoException
  return ['ERR_DISK_FULL', 'ENOSPC', 'EDQUOT', 'EROFS', 'EIO'].includes(code) || (!!cause && isDiskFailure(cause))
}

/**
 * Rejects a path that exists but is not a regular file. Reading a pipe or a device could block, or never end.
 * @throws {HearsayError} `ERR_FILE`
 */
export function assertRegularFile(status: Pick<FileStatus, 'isFile'> | undefined, path: string): void {
  if (status?.isFile === false) throw new HearsayError('ERR_FILE', `${path} is not a regular file`)
}
