import { HearsayError, type ReplicatedStore } from 'hearsay'
import type { StrongStore } from 'hearsay/plugins'
import type { AgentStores } from '../agent-stores.ts'
import type { ConsulApi } from '../consul/consul-api.ts'
import { ConsulError, type ConsulRoute } from '../consul/route.ts'
import { invitationsOf } from '../store-invitations.ts'
import { GossipKv, KV_STORE } from './gossip-kv.ts'
import { rivalOf } from './kv-peers.ts'
import { kvRoutes } from './kv-routes.ts'
import type { KvTarget, StrongParts } from './kv-target.ts'
import { SessionMonitor } from './session-monitor.ts'
import { sessionRoutes } from './session-routes.ts'
import { Sessions } from './sessions.ts'
import { StrongKv } from './strong-kv.ts'
import { txnRoute } from './txn-route.ts'
import type { AgentNode } from '../options.ts'

/** The agent's Consul-compatible keys, sessions and transactions. */
export class AgentKv {
  readonly target: KvTarget
  readonly #node: AgentNode
  readonly #stores: AgentStores
  readonly #strong: StrongParts | undefined
  readonly #stop = new AbortController()

  constructor(
    node: AgentNode,
    stores: AgentStores,
    store: StrongStore | undefined,
    consul: ConsulApi,
    ignoresConsistent = false,
  ) {
    const { signal } = this.#stop
    this.#node = node
    this.#stores = stores
    if (store !== undefined) {
      const sessions = new Sessions(store, signal)
      const monitor = new SessionMonitor(store, sessions, node.catalog, node.name, signal)
      this.#strong = { store, sessions, monitor, kv: new StrongKv(store, sessions, signal, () => rivalOf(node)) }
    }
    const target: KvTarget = {
      agentName: node.name,
      blocking: consul.blocking,
      gossip: new GossipKv(
        () => this.#openGossipStore(),
        () => node.stores().some(({ name, mayWrite }) => name === KV_STORE && mayWrite),
      ),
      strong: this.#strong,
      ignoresConsistent,
      catalog: () => node.catalog.ready({ timeoutMs: 10_000 }).then(() => node.catalog.view),
    }
    this.target = target
    consul.router.add([...kvRoutes(target), ...sessionRoutes(target), txnRoute(target)].map(reportingUnknownOutcomes))
  }

  /** Starts the KV API's background work. Call it once the agent's stores are open and its checks are registered. */
  start(): void {
    if (this.#strong !== undefined) return void this.#strong.monitor.run()
    const invitations = invitationsOf(this.#node)
    invitations.accept(KV_STORE, () => this.#openGossipStore())
    if (this.#node.stores().some(({ name }) => name === KV_STORE)) invitations.spread(KV_STORE)
  }

  /** Stops watching the strong store. Does not end this agent's sessions, so that they can survive a restart. */
  close(): void {
    this.#stop.abort()
  }

  async #openGossipStore(): Promise<ReplicatedStore> {
    const store = await this.#stores.get(KV_STORE)
    invitationsOf(this.#node).spread(KV_STORE)
    return store
  }
}

function reportingUnknownOutcomes(route: ConsulRoute): ConsulRoute {
  const handle: ConsulRoute['handle'] = async (request) => {
    try {
      return await route.handle(request)
    } catch (error) {
      if (!(error instanceof HearsayError)) throw error
      if (error.code === 'ERR_NO_SUCH_LEASE') throw new ConsulError(503, `${error.message}; try again`)
      if (error.code !== 'ERR_OUTCOME_UNKNOWN') throw error
      throw new ConsulError(503, `The outcome is unknown: the request may or may not take effect (${error.message})`)
    }
  }
  return { ...route, handle }
}
