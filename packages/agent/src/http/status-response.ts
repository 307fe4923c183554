import type { MemberStatus } from 'hearsay'
import type { RecentWarning } from '../recent-warnings.ts'
import type { OwnKeys } from './key-responses.ts'
import type { InfoResponse, Versioned } from './responses.ts'
import type { StoreLine } from './store-responses.ts'

/** `GET status`. */
export interface StatusResponse extends Versioned, Pick<InfoResponse, 'name' | 'address' | 'uptimeMs' | 'partition'> {
  /** The Lifeguard health score. 0 is healthy. */
  readonly health: number
  /** Member names by status. */
  readonly members: Partial<Readonly<Record<MemberStatus, readonly string[]>>>
  readonly keys: OwnKeys
  readonly stores: readonly StoreLine[]
  /** The warnings of the last ten minutes, oldest first. */
  readonly warnings: readonly RecentWarning[]
}
