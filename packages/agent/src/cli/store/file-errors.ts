import { CliError, EXIT } from '../exit-codes.ts'

/** Turns the library's error for a backup file into a message without a stack trace. */
export function rethrowFileError(error: unknown): never {
  const { name, code, message } = error as NodeJS.ErrnoException
  if (name !== 'HearsayError') throw error
  throw new CliError(code === 'ERR_NO_SUCH_FILE' ? EXIT.usage : EXIT.failed, message, { cause: error })
}
