import { badOption, HearsayError } from 'hearsay-common'
import type { WitnessRecord } from '../../host/witness-record.ts'

/** The name of a record whose setting gives none. */
export const DEFAULT_RECORD_NAME = 'hearsay'

/** The deadline of one request. It is below the quorum's, so that the finding has the service's own cause. */
export const REQUEST_TIMEOUT_MS = 2500

/** Far more than any cluster writes. It bounds what a node loads if something else has written the record. */
export const MAX_RECORD_BYTES = 1_048_576

/** The names that Kubernetes accepts. The other services have the same rule, so that a name works everywhere. */
const RECORD_NAME = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/

/** A record that a node has created from its setting, and therefore closes. It connects on first use. */
export interface ServiceRecord extends WitnessRecord {
  close?(): Promise<void>
}

/** Returns the name if it is valid. @throws {HearsayError} `ERR_BAD_OPTION` */
export function checkRecordName(name: string): string {
  if (RECORD_NAME.test(name)) return name
  const rule = 'up to 63 lowercase letters, digits and inner hyphens, as in "shop-staging"'
  throw badOption(`the name of a witness record must have ${rule}`, 'witness')
}

/** Creates the error of a failed request. It has no `cause`, because a driver's error can refer to its credentials. */
export function recordError(problem: string, remedy: string): HearsayError {
  return new HearsayError('ERR_UNAVAILABLE', `${problem}: ${remedy}`)
}
