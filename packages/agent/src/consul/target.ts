import type { HearsayNode } from 'hearsay'
import type { RecentLog } from '../log/recent-log.ts'
import type { AgentMetrics } from '../metrics/agent-metrics.ts'
import type { AgentNode } from '../options.ts'
import type { BlockingQueries } from './blocking.ts'

/** The parts of the agent that the Consul-compatible API uses. */
export interface ConsulTarget {
  readonly node: AgentNode
  readonly log: RecentLog
  readonly metrics: AgentMetrics
  reload(): Promise<unknown>
  /** Leaves the cluster, then stops the agent. */
  leave(): Promise<unknown>
}

/** Hooks through which optional features, such as federation, supply data to the routes. */
export interface ConsulContext {
  readonly blocking: BlockingQueries
  /** Returns the leader and the peers of the strong store, for `/v1/status`. */
  servers: () => Promise<{ readonly leader: string; readonly peers: readonly string[] }>
  /** The datacenters that federation knows, nearest first. */
  datacenters: () => readonly string[] | Promise<readonly string[]>
  /** The WAN pool of a gateway. */
  wan: () => HearsayNode | undefined
}
