import type { NodeOptions } from '../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../hearsay/src/node/hearsay-node.ts'
import type { AgentStoreOptions } from './agent-stores.ts'
import type { HandlerOptions } from './handlers/handler-options.ts'
import type { CompatibleMetrics } from './metrics/agent-metrics.ts'

/** What reading the configuration anew has changed, by the keys of settings. */
export interface Reloaded {
  /** These hold now. */
  readonly applied: readonly string[]
  /** These hold after a restart. */
  readonly needRestart: readonly string[]
}

/** How to make an agent: a node's options, and where it answers. */
export interface AgentOptions extends NodeOptions {
  /** "host:port" for HTTP, port 0 takes a free one; false for none. Default "127.0.0.1:8500". */
  readonly http?: string | false
  /**
   * "host:port" where health and metrics alone are answered, to whoever can reach it: for probes and Prometheus on other
   * machines. Default: nowhere but at `http`.
   */
  readonly monitor?: string
  /** "host:port" for Serf's command line and whatever else speaks its RPC; Serf's port is 7373. Default false: none. */
  readonly rpc?: string | false
  /** What clients of `rpc` must know, as with Serf's `rpc_auth`. It goes over the connection as it is. Default: nothing. */
  readonly rpcAuthKey?: string
  /** Names that metrics have beside hearsay's own. */
  readonly metricsCompat?: readonly CompatibleMetrics[]
  /**
   * A folder in which every store outlives the process; it is made if its parent is there. Default: stores are in memory.
   * It has the `snapshot` too, unless that is given.
   */
  readonly dataDir?: string
  /** Stores to begin with, by name. Others are opened when somebody asks for them. */
  readonly stores?: Readonly<Record<string, AgentStoreOptions>>
  /** Programs to run when something happens. */
  readonly handlers?: readonly HandlerOptions[]
  /** What `agent.reload()` does. Default: it is refused. */
  readonly reload?: (node: HearsayNode) => Promise<Reloaded>
}

/** Those that are for the node. */
export function nodeOptionsOf(options: AgentOptions): NodeOptions {
  const {
    http: _http,
    monitor: _monitor,
    rpc: _rpc,
    rpcAuthKey: _rpcAuthKey,
    metricsCompat: _metricsCompat,
    dataDir: _dataDir,
    stores: _stores,
    handlers: _handlers,
    reload: _reload,
    ...nodeOptions
  } = options
  return nodeOptions
}
