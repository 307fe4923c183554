import { CliError, EXIT } from '../exit-codes.ts'

const EXIT_CODES: Readonly<Record<string, number>> = { ERR_NO_SUCH_FILE: EXIT.usage, ERR_EMPTY_BACKUP: EXIT.refused }

/** Turns the library's error for a backup file into a message without a stack trace. */
export function rethrowFileError(error: unknown): never {
  const { name, code = '', message } = error as NodeJS.ErrnoException
  if (name !== 'HearsayError') throw error
  throw new CliError(EXIT_CODES[code] ?? EXIT.failed, message, { cause: error })
}
