import { errorMessage, HearsayError } from 'hearsay-common'

/** Creates an `ERR_DISCOVERY` error. Its message says which seed source failed, why, and what to do. */
export function discoveryError(source: string, error: unknown, advice: string): HearsayError {
  return new HearsayError('ERR_DISCOVERY', `discovery from ${source} failed: ${errorMessage(error)}; ${advice}`, {
    cause: error,
  })
}
