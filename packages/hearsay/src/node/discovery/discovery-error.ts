import { HearsayError } from '../errors.ts'

/** Says which source of seeds has failed, and why. */
export function discoveryError(source: string, error: unknown, advice: string): HearsayError {
  const why = error instanceof Error ? error.message : String(error)
  return new HearsayError('ERR_DISCOVERY', `${source} names no members to join: ${why}; ${advice}`, { cause: error })
}
