import { HearsayError, type HearsayErrorCode } from '../errors.ts'

const KNOWN: Readonly<Record<string, readonly [HearsayErrorCode, string]>> = {
  ENOENT: ['ERR_NO_SUCH_FILE', 'there is no such file or folder'],
  ENOSPC: ['ERR_DISK_FULL', 'the disk is full; what is there already is kept, so make room and try again'],
  EDQUOT: ['ERR_DISK_FULL', 'the quota is used up; what is there already is kept, so make room and try again'],
}

/** What the system says of a file, as an error of the API; the system's own is its cause. */
export function fileError(error: unknown, path: string): HearsayError {
  if (error instanceof HearsayError) return error
  const { code = '', message } = error as NodeJS.ErrnoException
  const [ours, reason] = KNOWN[code] ?? ['ERR_FILE', message]
  return new HearsayError(ours, `${path}: ${reason}`, { cause: error })
}
