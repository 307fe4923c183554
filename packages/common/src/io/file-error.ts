import { HearsayError, type HearsayErrorCode } from '../error-classes.ts'
import type { FileStatus } from './file-system.ts'

const ERRORS_BY_ERRNO: Readonly<Record<string, readonly [HearsayErrorCode, string]>> = {
  ENOENT: ['ERR_NO_SUCH_FILE', 'no such file or directory'],
  ENOSPC: ['ERR_DISK_FULL', 'the disk is full; free up space and try again'],
  EDQUOT: ['ERR_DISK_FULL', 'the disk quota is exceeded; free up space and try again'],
}

/** Converts a file system error to a `HearsayError`, with the original error as its `cause`. */
export function fileError(error: unknown, path: string): HearsayError {
  if (error instanceof HearsayError) return error
  const { code = '', message } = error as NodeJS.ErrnoException
  const [errorCode, reason] = ERRORS_BY_ERRNO[code] ?? ['ERR_FILE', message]
  return new HearsayError(errorCode, `${path}: ${reason}`, { cause: error })
}

/**
 * Rejects a path that exists but is not a regular file. Reading a pipe or a device could block, or never end.
 * @throws {HearsayError} `ERR_FILE`
 */
export function assertRegularFile(status: Pick<FileStatus, 'isFile'> | undefined, path: string): void {
  if (status?.isFile === false) throw new HearsayError('ERR_FILE', `${path} is not a regular file`)
}
