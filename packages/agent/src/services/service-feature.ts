import { createHash } from 'node:crypto'
import { isIPv6 } from 'node:net'
import { join, resolve } from 'node:path'
import type { Logger } from 'hearsay'
import { findTokenDirectory } from '../access/token-files.ts'
import type { ConsulApi } from '../consul/consul-api.ts'
import type { ConsulRoute } from '../consul/route.ts'
import { faultsOf, sourcesOf } from '../faults.ts'
import type { AgentNode, AgentOptions } from '../options.ts'
import { ServiceRoutes } from './agent-routes.ts'
import { AgentServices } from './agent-services.ts'
import { checkServiceOptions } from './budget.ts'
import { externalNodeRoutes } from './catalog-routes.ts'
import { ExternalNodes } from './external-nodes.ts'
import { readFallback, readJournal } from './journal.ts'
import type { RegistryContext } from './registry.ts'

/** The registrations saved in the data directory. Undefined if there is no data directory. */
export type SavedServices = RegistryContext['saved']

/**
 * Validates the options and reads the saved registrations. Call it before creating the node, so that the node's first
 * message can announce the services.
 * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_TOO_LARGE`, `ERR_CORRUPT` or `ERR_FILE`
 */
export async function loadServices(options: AgentOptions): Promise<SavedServices> {
  checkServiceOptions(options)
  if (options.dataDir === undefined) return undefined
  const path = join(options.dataDir, '.services') // store directories never start with a dot
  const folder = await findTokenDirectory(options.tokenDir)
  const fallback = folder && join(folder, `${createHash('sha256').update(resolve(path)).digest('hex')}.services`)
  return { path, fallback, records: (await readFallback(path, fallback)) ?? (await readJournal(path)) }
}

/** Manages the agent's own services and the external nodes, and provides their HTTP routes. */
export class ServiceFeature {
  readonly local: AgentServices
  readonly external: ExternalNodes
  /**
   * Functions that copy a change to the strong store before the client gets a response. Undefined if the agent has no
   * strong store.
   */
  writeThrough: { readonly local: () => Promise<void>; readonly external: ExternalNodes['update'] } | undefined
  readonly #node: AgentNode

  constructor(
    node: AgentNode,
    options: AgentOptions,
    saved: SavedServices,
    log: Logger,
    warn: RegistryContext['warn'],
  ) {
    this.#node = node
    const confirmed = (): Promise<void> | undefined => this.writeThrough?.local()
    const context = {
      nodeName: node.name,
      catalog: node.catalog,
      faults: faultsOf(node),
      faultSources: sourcesOf(node),
    }
    this.local = new AgentServices({ ...context, options, saved, log, warn, confirmed })
    this.external = new ExternalNodes(node, options, warn)
  }

  routes({ blocking, router }: Pick<ConsulApi, 'blocking' | 'router'>): ConsulRoute[] {
    const { name, catalog } = this.#node
    const { routes } = new ServiceRoutes(this.local, name, catalog.view, blocking)
    const update: ExternalNodes['update'] = async (node, edit) => {
      await this.external.update(node, edit)
      await this.writeThrough?.external(node, edit)
    }
    return [...routes, ...externalNodeRoutes({ update }, this.#node, router)]
  }

  /** Publishes the agent's own services synchronously, and then adds the external nodes to the catalog. */
  async start(): Promise<void> {
    const { name, catalog } = this.#node
    const host = this.#node.member(name)?.host ?? ''
    const family = isIPv6(host) ? 'ipv6' : 'ipv4'
    const taggedAddresses = { lan: host, [`lan_${family}`]: host, wan: host, [`wan_${family}`]: host }
    catalog.updateNode({ id: nodeId(catalog.view.datacenter, name), taggedAddresses })
    this.local.restore()
    await this.external.start()
  }
}

/**
 * Returns a node id derived from the datacenter and node name (a version 8 UUID, RFC 9562). It is stable across
 * restarts, even without a data directory.
 */
function nodeId(datacenter: string, name: string): string {
  const hash = createHash('sha256').update(`${datacenter}/${name}`).digest('hex')
  return hash.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, '$1-$2-8$3-a$4-$5')
}
