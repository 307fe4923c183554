import type { CatalogView, StrongStore } from 'hearsay/plugins'
import type { BlockingQueries } from '../consul/blocking.ts'
import { ConsulError } from '../consul/route.ts'
import type { GossipKv } from './gossip-kv.ts'
import type { SessionMonitor } from './session-monitor.ts'
import type { Sessions } from './sessions.ts'
import type { StrongKv } from './strong-kv.ts'

/** The components that need a strong store. */
export interface StrongParts {
  readonly store: StrongStore
  readonly kv: StrongKv
  readonly sessions: Sessions
  readonly monitor: SessionMonitor
}

/** The dependencies of the KV, session and transaction routes. */
export interface KvTarget {
  readonly agentName: string
  readonly blocking: BlockingQueries
  readonly gossip: GossipKv
  readonly strong: StrongParts | undefined
  /** The agent's option `kvIgnoreConsistent`. */
  readonly ignoresConsistent: boolean
  /** Returns the catalog, once its first copy has arrived. */
  catalog(): Promise<CatalogView>
}

/** @throws ConsulError 500 if the agent has no strong store. */
export function requireStrong({ strong }: KvTarget, feature: string, alternative = ''): StrongParts {
  if (strong !== undefined) return strong
  const advice = 'start all agents with --strong-store etcd:URL, or with --strong-store embedded:NODE for development'
  throw new ConsulError(
    500,
    `${feature} need a strong store: ${advice}. Existing keys do not move there: save them first with "hearsay kv export"${alternative}`,
  )
}
