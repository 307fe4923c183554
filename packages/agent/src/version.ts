import { packageVersion } from '../../hearsay/src/node/version.ts'

/** hearsay's version, from its package. */
export const VERSION: string = packageVersion()
