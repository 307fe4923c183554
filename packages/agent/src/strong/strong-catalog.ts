import type { NodeWarning } from 'hearsay'
import { errorMessage, WarningRateLimiter } from 'hearsay-common'
import type { StrongStore } from 'hearsay/plugins'
import type { ConsulApi } from '../consul/consul-api.ts'
import { isConsistentRead } from '../consul/query.ts'
import type { AgentNode } from '../options.ts'
import type { ServiceFeature } from '../services/service-feature.ts'
import { CONFIRM_TIMEOUT_MS, KEYS, put, removal, textOf } from './catalog-keys.ts'
import { CatalogReader } from './catalog-reader.ts'
import { CatalogWriter } from './catalog-writer.ts'
import { copyExternalNodes, writeExternalNode } from './external-writer.ts'

const TICK_MS = 2500
/**
 * How many agents, on average, scan the store on each timer tick. A scan finds the entries of failed or departed
 * agents.
 */
const SWEEPERS = 3
const LEAVE_TIMEOUT_MS = 1000

/**
 * Maintains the catalog in the strong store. It writes this agent's entries, serves consistent reads, and removes
 * agents that are gone.
 */
export class StrongCatalog {
  readonly #node: AgentNode
  readonly #store: StrongStore
  readonly #warn: (warning: NodeWarning) => void
  readonly #writer: CatalogWriter
  readonly #reader: CatalogReader
  #timer: NodeJS.Timeout | undefined
  #services: ServiceFeature | undefined
  #isSweeping = false

  constructor(node: AgentNode, store: StrongStore, warn: (warning: NodeWarning) => void) {
    const limiter = new WarningRateLimiter(() => performance.now())
    this.#node = node
    this.#store = store
    this.#warn = (warning) => {
      if (!node.isClosed && limiter.allows(warning)) warn(warning)
    }
    this.#writer = new CatalogWriter(node, store, this.#warn)
    this.#reader = new CatalogReader(store, node.catalog.view.datacenter, this.#warn)
  }

  /**
   * Connects the strong store to the Consul-compatible API. From then on, a service registration completes only when it
   * is in the store. The store also answers `?consistent` reads and `/v1/status`.
   */
  attach(consul: ConsulApi, services: ServiceFeature): void {
    this.#services = services
    const { viewOf } = consul.catalog
    consul.catalog.viewOf = (request, dependency) =>
      isConsistentRead(request) ? this.#reader.current(request.signal) : viewOf(request, dependency)
    consul.servers = () =>
      this.#store.status({ timeoutMs: 2000 }).then(
        ({ leader = '', peers }) => ({ leader, peers }),
        (error: unknown) => {
          this.#warn({
            code: 'ERR_STRONG_STORE',
            message: `cannot find the strong store's leader: ${errorMessage(error)}`,
          })
          return { leader: '', peers: [] } // scripts wait for a leader by polling
        },
      )
    services.writeThrough = {
      local: () => this.#writer.confirmed(),
      external: (name, edit) => writeExternalNode(this.#store, name, edit, AbortSignal.timeout(CONFIRM_TIMEOUT_MS)),
    }
  }

  /** Starts writing to the strong store. Call it once the agent's services are registered. */
  start(): void {
    void this.#writer.run()
    this.#timer = setInterval(() => {
      this.#writer.check()
      if (Math.random() * this.#node.catalog.view.nodes().length < SWEEPERS) void this.#sweep()
    }, TICK_MS).unref()
  }

  /**
   * Removes this agent's entries from the strong store. If that fails, the other agents remove the entries after this
   * agent's lease expires.
   */
  async leave(): Promise<void> {
    clearInterval(this.#timer)
    await this.#writer.leave(AbortSignal.timeout(LEAVE_TIMEOUT_MS)).catch((error: unknown) => {
      this.#warn({
        code: 'ERR_STRONG_STORE',
        message: `cannot record the leave in the strong store: ${errorMessage(error)}`,
      })
    })
  }

  close(): void {
    clearInterval(this.#timer)
    this.#writer.stop()
    this.#reader.stop()
  }

  /**
   * Marks agents with expired leases as failed, and removes them once they are no longer cluster members. Also copies
   * the external nodes into the strong store, if they have not been copied yet.
   */
  async #sweep(): Promise<void> {
    if (this.#isSweeping) return
    this.#isSweeping = true
    try {
      const prefixes = [KEYS.agent, KEYS.presence, KEYS.externalCopied]
      const operations = prefixes.map((prefix) => ({ type: 'get', prefix }) as const)
      const [agents = [], presences = [], copied = []] = (await this.#store.transact({ operations })).results
      const present = new Set(presences.map(({ key }) => key.slice(KEYS.presence.length)))
      for (const { key, value, modRevision } of agents) {
        const name = key.slice(KEYS.agent.length)
        if (present.has(name)) continue
        const isGone = this.#node.catalog.isReady && (this.#node.member(name)?.status ?? 'left') === 'left'
        if (!isGone && textOf(value) === 'failed') continue
        const guards = [
          { key: KEYS.presence + name, modRevision: 0 },
          { key, modRevision },
        ]
        await this.#store.transact({
          guards,
          operations: isGone ? removal(name) : [put(key, 'failed'), put(KEYS.version, '')],
        })
      }
      if (copied.length === 0 && this.#services !== undefined && this.#node.catalog.isReady)
        await copyExternalNodes(this.#store, this.#services.external.all())
    } catch {
      // The writer reports an unavailable store, and a later sweep repeats the work.
    }
    this.#isSweeping = false
  }
}
