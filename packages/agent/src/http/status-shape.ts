import type { MemberStatus } from '../../../hearsay/src/node/api.ts'
import type { RecentWarning } from '../recent-warnings.ts'
import type { OwnKeys } from './key-shapes.ts'
import type { InfoAnswer, Versioned } from './shapes.ts'
import type { StoreLine } from './store-shapes.ts'

/** `GET status`. */
export interface StatusAnswer extends Versioned, Pick<InfoAnswer, 'name' | 'address' | 'uptimeMs' | 'partition'> {
  /** 0 is well. */
  readonly health: number
  /** Names by status. */
  readonly members: Partial<Readonly<Record<MemberStatus, readonly string[]>>>
  readonly keys: OwnKeys
  readonly stores: readonly StoreLine[]
  /** Of the last ten minutes, the latest last. */
  readonly warnings: readonly RecentWarning[]
}
