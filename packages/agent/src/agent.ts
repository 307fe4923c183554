import { existsSync } from 'node:fs'
import { join } from 'node:path'
import {
  createNode,
  HearsayError,
  type HearsayNode,
  type LeaveResult,
  type Member,
  type MemberStatus,
  type NodeWarning,
  type ReplicatedStore,
} from 'hearsay'
import { checkOptions, errorMessage, hideProperties, shellQuote, TIMEOUT } from 'hearsay-common'
import { DEFAULTS, folderGuard, observeMetrics, type OpenTelemetryMeter } from 'hearsay/unstable/admin'
import type { AnyPlugin, Plugin } from 'hearsay/plugin-api'
import type { StrongStore } from 'hearsay/plugins'
import { checkAccess } from './access/agent-access.ts'
import { recallAdvertised } from './advertised-name.ts'
import { AgentServers } from './agent-servers.ts'
import { AgentStores } from './agent-stores.ts'
import { Acl } from './consul/acl.ts'
import type { ConsulApi } from './consul/consul-api.ts'
import { refusalRoutes } from './consul/refusal-routes.ts'
import { type DataDirLock, openDataDir, SNAPSHOT_FILE } from './data-dir.ts'
import { defaultKeyring } from './default-keyring.ts'
import { redactedSettings } from './diagnosis/process-report.ts'
import { dnsSettings } from './dns/dns-options.ts'
import { DnsServer } from './dns/dns-server.ts'
import { agentFaults, diskOf, faultsOf, sourcesOf } from './faults.ts'
import { attachFederation } from './federation/consul-federation.ts'
import { remoteLookup } from './federation/dns-federation.ts'
import { checkFederation, startWanNode } from './federation/wan-node.ts'
import { checkHandler } from './handlers/handler-options.ts'
import { EventHandlers } from './handlers/handlers.ts'
import type { HandlerAgent } from './handlers/program-environment.ts'
import { type InfoResponse, type PartitionInfo, SCHEMA } from './http/responses.ts'
import type { StatusResponse } from './http/status-response.ts'
import { toStoreLine } from './http/store-responses.ts'
import { AgentKv } from './kv/agent-kv.ts'
import { kvPeers } from './kv/kv-peers.ts'
import { RecentLog } from './log/recent-log.ts'
import { AgentMetrics } from './metrics/agent-metrics.ts'
import { type AgentNode, type AgentOptions, toNodeOptions, type Reconfigurable, type ReloadResult } from './options.ts'
import { Readiness, READY_TIMEOUT_MS } from './readiness.ts'
import { RecentWarnings } from './recent-warnings.ts'
import type { AgentServices } from './services/agent-services.ts'
import { listStoreFolders } from './store-folders.ts'
import { loadServices, type SavedServices, ServiceFeature } from './services/service-feature.ts'
import { invitationsOf, storeInvitations } from './store-invitations.ts'
import { restartPolicy } from './strong/catalog-keys.ts'
import { strongStorePlugins } from './strong/options.ts'
import { StrongCatalog } from './strong/strong-catalog.ts'
import { VERSION } from './version.ts'

export type { AgentNode, AgentOptions, ReloadResult }

/**
 * A node together with its HTTP API, Serf RPC server, metrics and event handlers. Create one with {@link createAgent}.
 *
 * @example
 * await using agent = await createAgent({ bind: '127.0.0.1:7946', http: '127.0.0.1:8500' })
 * agent.node.on('fail', (member) => console.log(`${member.name} failed`))
 */
export class Agent implements AsyncDisposable {
  /** The underlying node, for using the library API in the same process. */
  readonly node: AgentNode
  /** The node in the WAN pool, if the agent is a gateway. */
  readonly wan: HearsayNode | undefined
  /** The store selected by the `strongStore` option, if any. It closes when the agent closes. */
  readonly strongStore: StrongStore | undefined
  /** Resolves when the agent has stopped, for any reason. */
  readonly closed: Promise<void>
  /** @internal The error for which the agent has stopped itself. */
  failure: HearsayError | undefined
  readonly #options: AgentOptions
  readonly #servers: AgentServers
  readonly #dns: DnsServer
  readonly #readiness: Readiness
  readonly #metrics: AgentMetrics
  readonly #stores: AgentStores
  readonly #services: ServiceFeature
  readonly #kv: AgentKv
  readonly #strongCatalog: StrongCatalog | undefined
  readonly #warnings: RecentWarnings
  readonly #handlers: EventHandlers
  readonly #startedAt: number = performance.now()
  readonly #log: RecentLog
  readonly #lock: DataDirLock | undefined
  #resolveClosed: () => void = () => {}
  #closing: Promise<void> | undefined
  #leaving: Promise<LeaveResult> | undefined

  static {
    hideProperties(Agent.prototype, 'token')
  }

  /** @internal Use `createAgent()`. */
  constructor(
    options: AgentOptions,
    node: AgentNode,
    log: RecentLog,
    saved: SavedServices,
    lock: DataDirLock | undefined,
    wan?: HearsayNode,
  ) {
    this.#lock = lock
    this.#options = options
    this.node = node
    this.wan = wan
    this.strongStore = Reflect.has(node, 'strongStore')
      ? (node as AgentNode & { readonly strongStore: StrongStore }).strongStore
      : undefined
    this.#log = log
    this.closed = new Promise((resolve) => {
      this.#resolveClosed = resolve
    })
    this.#stores = new AgentStores(node, options.dataDir, options.stores ?? {})
    this.#warnings = new RecentWarnings(node)
    const warn = (warning: NodeWarning): void => this.#warn(warning)
    this.#services = new ServiceFeature(node, options, saved, log, warn)
    this.#strongCatalog = this.strongStore && new StrongCatalog(node, this.strongStore, warn)
    this.#handlers = this.#createHandlers()
    this.#readiness = new Readiness(node)
    const dnsSources = {
      catalog: node.catalog,
      nodeName: node.name,
      remote: remoteLookup(node, options.federation),
      started: node.catalog.ready({ timeoutMs: READY_TIMEOUT_MS }).catch(() => {}),
    }
    this.#dns = new DnsServer(dnsSources, dnsSettings(options.dns), options.logger)
    sourcesOf(node).push(() => this.#dns.findings())
    this.#metrics = new AgentMetrics(node, this.#dns.stats, options.metricsCompat, options.logger)
    this.#metrics.wan = wan
    this.#metrics.httpsExpiresAt = () => this.#servers.tls?.files.current?.expiresAt
    this.#servers = new AgentServers(options, {
      node,
      wan,
      stores: this.#stores,
      readiness: this.#readiness,
      metrics: this.#metrics,
      dns: this.#dns,
      logger: options.logger,
      log,
      kv: () => this.#kv.target,
      info: () => this.info(),
      status: () => this.status(),
      settings: () => redactedSettings(options),
      reload: () => this.reload(),
      leave: () => this.#leaveThenClose(),
    })
    this.#addConsulRoutes(this.#servers.consul)
    this.#kv = new AgentKv(node, this.#stores, this.strongStore, this.#servers.consul, options.kvIgnoreConsistent)
    void this.#closeWithNode()
    node.on('warning', (warning) => this.#stopIfFailed(warning))
    wan?.on('warning', (warning) => this.#stopIfFailed(warning))
  }

  /** @internal @param claiming - Resolves when the data directory is known to belong to this cluster. */
  async start(claiming?: Promise<void>): Promise<void> {
    const disk = diskOf(this.node)
    if (claiming !== undefined) {
      claiming.catch(() => {}) // it is awaited below
      this.#servers.isWaiting = true
      await this.#listen() // so that an operator can run `hearsay bootstrap`
      await claiming
    }
    this.#handlers.start()
    await this.#services.start() // first, so that the node announces its services with its first message
    this.#strongCatalog?.start()
    await this.#stores.openAtStartup((warning) => this.#warn(warning))
    this.#kv.start()
    invitationsOf(this.node).start()
    if (claiming === undefined) await this.#listen()
    this.#servers.isWaiting = false
    await this.#dns.listen()
    await disk.attempt('the data directory', this.#options.dataDir ?? '', () => this.#acquireLock())
  }

  async #listen(): Promise<void> {
    await this.#servers.listen(diskOf(this.node))
    const { address, instance } = this.node
    const { label, key, keyring } = this.#options
    const source = (key ?? keyring) === undefined ? 'none' : 'configured'
    await this.#lock?.register({ address, instance, label, key: source, http: this.httpAddress })
  }

  /** Takes the lock if a disk failure has prevented that so far. Stops the agent if another agent got there first. */
  async #acquireLock(): Promise<void> {
    await this.#lock?.acquire().catch((error: HearsayError) => {
      if (error.code !== 'ERR_BUSY') throw error
      this.#log.error({ code: error.code }, error.message)
      this.failure = error
      void this.close()
    })
  }

  /** The services and health checks of this agent. */
  get services(): AgentServices {
    return this.#services.local
  }

  /** The `host:port` of the HTTP API, or undefined if it is disabled. */
  get httpAddress(): string | undefined {
    return this.#servers.address
  }

  /** The `host:port` of the HTTP API over TLS, or undefined if the `https` option is not set or its port is in use. */
  get httpsAddress(): string | undefined {
    return this.#servers.httpsAddress
  }

  /**
   * The token that the agent generated at startup, for `Authorization: Bearer`. It is valid until the agent stops.
   *
   * @example
   * const headers = { authorization: `Bearer ${agent.token}` }
   * const response = await fetch(`http://${agent.httpAddress}/v1/hearsay/members`, { headers })
   */
  get token(): string {
    return this.#servers.access.token
  }

  /** The `host:port` of the separate health and metrics endpoint, or undefined if the `monitor` option is not set. */
  get monitorAddress(): string | undefined {
    return this.#servers.monitorAddress
  }

  /** The `host:port` of the DNS server, or undefined if the server is disabled. UDP and TCP use the same address. */
  get dnsAddress(): string | undefined {
    return this.#dns.address
  }

  /** The `host:port` of the Serf RPC server, or undefined if it is disabled. */
  get rpcAddress(): string | undefined {
    return this.#servers.rpc?.address
  }

  /**
   * Returns the agent's configuration and counters, like `GET /v1/hearsay/info`.
   *
   * @example
   * console.log(agent.info().stats.bytesSent)
   */
  info(): InfoResponse {
    const { profile = 'lan', dialect = 'serf', label } = this.#options
    return {
      schema: SCHEMA,
      name: this.node.name,
      address: this.node.address,
      http: this.httpAddress ?? 'off',
      https: this.httpsAddress ?? 'off',
      rpc: this.#servers.rpc ?? null,
      monitor: this.monitorAddress ?? 'off',
      dns: this.dnsAddress ?? 'off',
      version: VERSION,
      pid: process.pid,
      uptimeMs: this.#uptimeMs(),
      leaveTimeoutMs: this.#options.leaveTimeoutMs ?? DEFAULTS.leaveTimeoutMs,
      profile,
      dialect,
      encrypted: this.node.keys.ring.length > 0,
      label: label ?? null,
      tags: this.node.tags,
      stats: this.node.stats(),
      partition: this.#partition(),
      aggregates: Object.fromEntries(this.node.aggregates()),
      handlers: this.#handlers.stats,
    }
  }

  /**
   * Returns this node's view of the cluster and its stores, like `GET /v1/hearsay/status`.
   *
   * @example
   * const failed = agent.status().members.failed ?? []
   */
  status(): StatusResponse {
    const { name, address, health, keys } = this.node
    return {
      schema: SCHEMA,
      name,
      address,
      uptimeMs: this.#uptimeMs(),
      health,
      members: namesByStatus(this.node.members()),
      partition: this.#partition(),
      keys: { ring: keys.ring, retiring: keys.retiring ?? null },
      stores: this.node.stores().map(toStoreLine),
      warnings: this.#warnings.all,
    }
  }

  /**
   * Returns the store that the agent serves under `name`. Without a name, returns the default store. Opens the store if
   * necessary.
   *
   * Use this instead of `node.store()` to share the store with HTTP clients. A store opened with `node.store()` is not
   * available to HTTP clients.
   *
   * @throws {HearsayError} The errors of `node.store()`.
   * @example
   * const inventory = await agent.store('inventory')
   * await inventory.set('apples', '12')
   */
  store(name?: string): Promise<ReplicatedStore> {
    return this.#stores.get(name)
  }

  /**
   * Reloads the certificate files in `httpsTls`. Then reloads the configuration by calling the `reload` option,
   * even if the certificate is invalid.
   *
   * @returns The settings that were applied, and those that need a restart.
   * @throws {HearsayError} `ERR_UNSUPPORTED` if the `reload` option is not set; `ERR_BAD_CERTIFICATE`. Errors from the
   *   `reload` function are rethrown.
   * @example
   * const { applied, needRestart } = await agent.reload()
   */
  async reload(): Promise<ReloadResult> {
    try {
      const result = await this.#reload()
      faultsOf(this.node).delete(this)
      return result
    } catch (error) {
      const message = `the last reload failed, so the next start may fail too: ${errorMessage(error)}`
      const advice = 'Correct the configuration, check it with "hearsay validate", and reload again'
      const { code } = error as NodeJS.ErrnoException
      // A certificate has its own finding, which ends when the files are replaced.
      if (code === 'ERR_BAD_CERTIFICATE' || this.#options.reload === undefined) faultsOf(this.node).delete(this)
      else faultsOf(this.node).set(this, { code: 'ERR_BAD_CONFIG', message, advice })
      throw error
    }
  }

  #warn(warning: NodeWarning): void {
    this.#log.warn({ code: warning.code }, warning.message)
    this.#warnings.add(warning)
  }

  async #reload(): Promise<ReloadResult> {
    const files = this.#servers.tls?.files
    files?.refresh()
    const configure: Reconfigurable['configure'] = async (options, onAccepted) => {
      const acl = 'acl' in options ? new Acl(options.acl) : this.#servers.consul.acl
      const accept = (): void => {
        onAccepted?.()
        this.#servers.consul.acl = acl
      }
      if (['services', 'checks', 'nodeMeta'].some((key) => key in options)) await this.services.reload(options, accept)
      else accept()
    }
    const result = await this.#options.reload?.(this.node, { configure })
    if (files?.problem !== undefined) throw new HearsayError('ERR_BAD_CERTIFICATE', files.problem)
    if (result !== undefined) return result
    throw new HearsayError(
      'ERR_UNSUPPORTED',
      'this agent has no configuration to reload: it was created without the "reload" option',
    )
  }

  /**
   * Exports the metrics of `GET /metrics` through OpenTelemetry, under the same names. The process metrics are not
   * exported.
   *
   * @param meter - A meter from `@opentelemetry/api`.
   * @returns A function that stops the export.
   * @example
   * // For example, pass `metrics.getMeter('hearsay')`.
   * const exportTo = (meter: OpenTelemetryMeter) => agent.observe(meter)
   */
  observe(meter: OpenTelemetryMeter): () => void {
    return observeMetrics(meter, this.#metrics.all)
  }

  /**
   * Hands the agent's data over to its peers, leaves the cluster gracefully, then stops the agent.
   *
   * @param options - With `restart: true`, the agent's services stay listed for `restartGraceMs` instead of being
   *   removed. If the agent has a snapshot, `restart: true` also makes it rejoin its previous peers when it starts
   *   again. Add `keepServices: false` if the services stop along with the agent, as in a reboot.
   * @returns The same result as `node.leave()`: the data that no peer acknowledged within `leaveTimeoutMs`. The result
   *   is also logged.
   * @example
   * const { unconfirmed } = await agent.leave({ restart: true })
   */
  async leave(
    options: { readonly restart?: boolean | undefined; readonly keepServices?: boolean | undefined } = {},
  ): Promise<LeaveResult> {
    checkOptions(options, { restart: 'boolean', keepServices: 'boolean' })
    if (options.restart === true && this.#leaving === undefined && this.#closing === undefined)
      this.node.catalog.announceRestart({ keepServices: options.keepServices })
    const result = await this.#leave(options.restart)
    await this.close()
    return result
  }

  /**
   * Stops the agent immediately. The other members are not notified, and will detect a failure.
   *
   * @example
   * await agent.close()
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  /** Calls {@link leave} at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave()
  }

  /** Adds the routes of each feature to the Consul-compatible API. */
  #addConsulRoutes(consul: ConsulApi): void {
    consul.router.add(refusalRoutes())
    consul.router.add(this.#services.routes(consul))
    this.#strongCatalog?.attach(consul, this.#services)
    attachFederation(this.node, this.wan, consul, this.#servers.access)
  }

  #createHandlers(): EventHandlers {
    const { handlers = [], logger } = this.#options
    const agent = (): HandlerAgent => {
      const tokenDir = this.#servers.access.file?.directory
      const httpAddress = this.httpAddress ?? (this.httpsAddress && `https://${this.httpsAddress}`)
      return { name: this.node.name, tags: this.node.tags, httpAddress, tokenDir }
    }
    const warn = (warning: NodeWarning): void => this.#warnings.add(warning)
    return new EventHandlers(this.node, handlers.map(checkHandler), { agent, logger, warn })
  }

  #uptimeMs(): number {
    return Math.round(performance.now() - this.#startedAt)
  }

  #partition(): PartitionInfo | null {
    const { partition } = this.node
    return partition === undefined ? null : { ...partition.view, mayWrite: partition.mayWrite }
  }

  #leave(isRestart = false): Promise<LeaveResult> {
    this.services.stopChecks() // first, because a check may depend on this agent's readiness
    this.#readiness.leave()
    const keepsData = isRestart && this.#options.dataDir !== undefined
    if (this.#leaving === undefined && !keepsData) this.#stores.offerAll()
    const limit = { timeoutMs: this.#options.leaveTimeoutMs }
    const leave = async (): Promise<LeaveResult> =>
      (await Promise.all([this.node.leave(limit), this.wan?.leave(limit)]))[0]
    this.#leaving ??= (this.#strongCatalog?.leave().then(leave) ?? leave()).then((result) => {
      const unconfirmed = result.unconfirmed.map(({ kind, name }) => `${kind} ${name}`)
      if (result.unconfirmed.some(({ isOnDisk }) => !isOnDisk))
        this.#log.error({ unconfirmed }, 'left the cluster with data that no peer confirmed')
      else if (unconfirmed.length > 0)
        this.#log.warn({ unconfirmed }, 'left the cluster with data that no peer confirmed, but that remains on disk')
      return result
    })
    return this.#leaving
  }

  /**
   * Handles an API request to leave the cluster. Closes the agent after a short delay, so that the response can be sent
   * first.
   */
  async #leaveThenClose(): Promise<LeaveResult> {
    const result = await this.#leave()
    setTimeout(() => void this.close(), RESPONSE_GRACE_MS)
    return result
  }

  /** Fails if a node has stopped because of a bug or a changed address, so that the service manager restarts the agent. */
  #stopIfFailed({ code, cause }: NodeWarning): void {
    if (code !== 'ERR_INVARIANT' && (code !== 'ERR_NO_ADVERTISE' || cause === undefined)) return
    this.failure = cause as HearsayError
    void this.close()
  }

  /** Closes the agent when its node closes, unless a graceful leave is in progress. */
  async #closeWithNode(): Promise<void> {
    await this.node.events({ types: [] }).next() // yields no events, and ends when the node closes
    if (this.#leaving === undefined) await this.close()
  }

  async #close(): Promise<void> {
    const { isAnnounced, graceMs } = restartPolicy(this.node.catalog)
    this.#kv.close()
    this.#strongCatalog?.close()
    await Promise.all([
      this.#servers.close(),
      this.#dns.close(),
      this.node.close(),
      this.wan?.close(),
      this.#handlers.close(),
      this.services.close(this.#leaving && (isAnnounced ? graceMs : 0)),
    ])
    await this.#lock?.close()
    this.#resolveClosed()
  }
}

function checkLeaveTimeout({ leaveTimeoutMs }: AgentOptions): void {
  checkOptions({ leaveTimeoutMs }, { leaveTimeoutMs: TIMEOUT })
}

function namesByStatus(members: readonly Member[]): StatusResponse['members'] {
  const names: Partial<Record<MemberStatus, string[]>> = {}
  for (const { name, status } of members) (names[status] ??= []).push(name)
  return names
}

/** Time allowed for sending the response to a leave request, in milliseconds. */
const RESPONSE_GRACE_MS = 50

/**
 * Starts an agent, and resolves once it has bound its ports.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for an invalid handler or token; `ERR_BAD_ADDRESS`, `ERR_INSECURE_BIND` or
 *   `ERR_PORT_IN_USE` for the HTTP, DNS or RPC address; `ERR_FILE` if the generated token cannot be saved;
 *   `ERR_ABORTED` if `signal` aborts during startup. Also throws the errors of `createNode()` and `node.store()`.
 * @example
 * const agent = await createAgent({ name: 'web-1', bind: '127.0.0.1:7946', http: '127.0.0.1:8500' })
 * console.log(agent.node.members())
 * await agent.leave()
 */
export async function createAgent(options: AgentOptions = {}): Promise<Agent> {
  const { dataDir, handlers = [] } = options
  handlers.forEach(checkHandler)
  checkAccess(options)
  checkOptions(
    { ui: options.ui, kvIgnoreConsistent: options.kvIgnoreConsistent },
    { ui: 'boolean', kvIgnoreConsistent: 'boolean' },
  )
  void new Acl(options.acl) // validates the rules before a port is bound
  dnsSettings(options.dns)
  checkLeaveTimeout(options)
  checkFederation(options)
  const plugins = [...strongStorePlugins(options), storeInvitations(), kvPeers(), agentFaults(), majorityRestart]
  const lock = dataDir === undefined ? undefined : await openDataDir(dataDir, options.datacenter)
  return startAgent(options, plugins, lock).catch(async (error: unknown) => {
    await lock?.close()
    if (dataDir === undefined || (error as HearsayError).code !== 'ERR_FOREIGN_CLUSTER') throw error
    const advice = `give this agent the same key, label and seeds as that cluster, or use another directory; to merge it into this cluster, run "find ${shellQuote(dataDir)} -type f '(' -name cluster -o -name .cluster.json ')' -delete"`
    throw new HearsayError('ERR_FOREIGN_CLUSTER', `${dataDir} has the data of another cluster: ${advice}`, {
      cause: error,
    })
  })
}

/** Returns whether a data directory has registrations or stores. */
async function hasData(dataDir: string, saved: SavedServices): Promise<boolean> {
  if ((await listStoreFolders(dataDir).catch(() => [])).length > 0) return true
  const keys = [...(saved?.records.keys() ?? [])]
  return keys.some((key) => key.startsWith('service/')) || existsSync(join(dataDir, '.strong-store'))
}

function unlessAborted(work: Promise<void>, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new HearsayError('ERR_ABORTED', 'the agent was aborted during startup'))
    if (signal?.aborted === true) abort()
    signal?.addEventListener('abort', abort, { once: true })
    work.then(resolve, reject)
  })
}

/** Brings DNS back soon after a power cut. Unlike an application, an agent has no maps or singletons that wait for a member. */
const majorityRestart: Plugin = {
  name: 'majority-restart',
  setup({ membership }) {
    membership.restartWithMajority()
    return {}
  },
}

async function startAgent(options: AgentOptions, plugins: AnyPlugin[], lock: DataDirLock | undefined): Promise<Agent> {
  const { dataDir, logger } = options
  const { snapshot = dataDir === undefined ? undefined : join(dataDir, SNAPSHOT_FILE) } = options
  const revocations = options.strict?.revocations ?? (dataDir === undefined ? undefined : join(dataDir, '.revocations'))
  const strict = options.strict && { ...options.strict, revocations }
  const saved = await loadServices(options)
  const log = new RecentLog(logger)
  const keyring = options.keyring ?? (await defaultKeyring(dataDir, '.keyring', options.key, log))
  const [lanName, wanName] = await Promise.all([
    recallAdvertised(options.advertise, dataDir, '.advertise'),
    recallAdvertised(options.wan?.advertise, dataDir, '.wan-advertise'),
  ])
  const gateway = { ...options, wan: options.wan && { ...options.wan, advertise: wanName.advertise } }
  const wan = await startWanNode(gateway, await defaultKeyring(dataDir, '.wan-keyring', options.wan?.key, log), log)
  const guard = dataDir === undefined ? [] : [folderGuard(dataDir, await hasData(dataDir, saved))]
  const node = await createNode({
    ...toNodeOptions(options, [...plugins, ...guard], wan),
    advertise: lanName.advertise,
    snapshot,
    keyring,
    strict,
    logger: log,
  }).catch(async (error) => {
    await wan?.close()
    throw error
  })
  const agent = new Agent(options, node, log, saved, lock, wan)
  try {
    // `claiming` is undefined unless the node must join before it uses the data directory. Without it, the start does
    // not wait, so that the node's first message already announces the services.
    const claiming = (node as { claimFolder?(): Promise<void> | undefined }).claimFolder?.()
    if (claiming !== undefined)
      log.info({ dataDir }, 'waiting to join, because the data directory was written with other seeds, keys or label')
    await agent.start(claiming && unlessAborted(claiming, options.signal))
    await lanName.onStarted?.(node, node.address, log)
    if (wan !== undefined) await wanName.onStarted?.(node, wan.address, log)
  } catch (error) {
    await agent.close()
    throw error
  }
  if (options.signal?.aborted === true) {
    await agent.close()
    throw new HearsayError('ERR_ABORTED', 'the agent was aborted during startup')
  }
  return agent
}
