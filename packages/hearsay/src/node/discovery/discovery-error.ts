import { HearsayError } from '../errors.ts'

/** Creates an `ERR_DISCOVERY` error that names the failed seed source, the cause and a remedy. */
export function discoveryError(source: string, error: unknown, advice: string): HearsayError {
  const reason = error instanceof Error ? error.message : String(error)
  return new HearsayError('ERR_DISCOVERY', `discovery from ${source} failed: ${reason}; ${advice}`, { cause: error })
}
