import { join } from 'node:path'
import type { Member, MemberStatus, NodeWarning } from '../../hearsay/src/node/api.ts'
import { createNode } from '../../hearsay/src/node/create-node.ts'
import { HearsayError } from '../../hearsay/src/node/errors.ts'
import type { HearsayNode } from '../../hearsay/src/node/hearsay-node.ts'
import type { ReplicatedStore } from '../../hearsay/src/node/stores/replicated-store.ts'
import { AgentServers } from './agent-servers.ts'
import { AgentStores, makeDataDir } from './agent-stores.ts'
import { plainSettings } from './diagnosis/process-report.ts'
import { checkHandler } from './handlers/handler-options.ts'
import { Handlers } from './handlers/handlers.ts'
import type { HandlerAgent } from './handlers/program-environment.ts'
import { type InfoAnswer, type PartitionAnswer, SCHEMA } from './http/shapes.ts'
import type { StatusAnswer } from './http/status-shape.ts'
import { toStoreAnswer } from './http/store-shapes.ts'
import { logEvents } from './log/log-events.ts'
import { RecentLog } from './log/recent-log.ts'
import { AgentMetrics } from './metrics/agent-metrics.ts'
import type { OpenTelemetryMeter } from './metrics/open-telemetry.ts'
import { type AgentOptions, nodeOptionsOf, type Reloaded } from './options.ts'
import { Readiness } from './readiness.ts'
import { RecentWarnings } from './recent-warnings.ts'
import { VERSION } from './version.ts'

export type { AgentOptions, Reloaded }

/** A node with its interfaces for operators and other programs. */
export class Agent implements AsyncDisposable {
  readonly node: HearsayNode
  /** Resolves when the agent has ended, whoever ended it. */
  readonly ended: Promise<void>
  readonly #options: AgentOptions
  readonly #servers: AgentServers
  readonly #readiness: Readiness
  readonly #metrics: AgentMetrics
  readonly #stores: AgentStores
  readonly #warnings: RecentWarnings
  readonly #handlers: Handlers
  readonly #startedAt: number = performance.now()
  readonly #stopLog = new AbortController()
  #markEnded: () => void = () => {}
  #closing: Promise<void> | undefined
  #leaving: Promise<void> | undefined

  /** @internal use createAgent */
  constructor(options: AgentOptions, node: HearsayNode, log: RecentLog) {
    this.#options = options
    this.node = node
    this.ended = new Promise((resolve) => {
      this.#markEnded = resolve
    })
    this.#stores = new AgentStores(node, options.dataDir, options.stores ?? {})
    this.#warnings = new RecentWarnings(node)
    this.#handlers = this.#createHandlers()
    this.#readiness = new Readiness(node)
    this.#metrics = new AgentMetrics(node, options.metricsCompat)
    this.#servers = new AgentServers(options, {
      node,
      stores: this.#stores,
      readiness: this.#readiness,
      metrics: this.#metrics,
      logger: options.logger,
      log,
      info: () => this.info(),
      status: () => this.status(),
      settings: () => plainSettings(options),
      reload: () => this.reload(),
      leave: () => this.#leaveThenEnd(),
    })
    if (options.logger !== undefined || this.#servers.rpc !== undefined) logEvents(node, log, this.#stopLog.signal)
    void this.#endWithNode()
  }

  /** @internal */
  async begin(): Promise<void> {
    this.#handlers.begin()
    await this.#stores.begin()
    await this.#servers.listen()
  }

  /** Where the agent answers over HTTP, "host:port"; undefined if it does not. */
  get httpAddress(): string | undefined {
    return this.#servers.address
  }

  /** Where it answers those who only watch it, "host:port"; undefined if that is not a place of its own. */
  get monitorAddress(): string | undefined {
    return this.#servers.monitorAddress
  }

  /** Where the agent answers Serf's clients, "host:port"; undefined if it does not. */
  get rpcAddress(): string | undefined {
    return this.#servers.rpc?.address
  }

  /** What the agent is, and how it does. */
  info(): InfoAnswer {
    const { profile = 'lan', dialect = 'serf', label } = this.#options
    return {
      schema: SCHEMA,
      name: this.node.name,
      address: this.node.address,
      http: this.httpAddress ?? 'off',
      rpc: this.#servers.rpc ?? null,
      monitor: this.monitorAddress ?? 'off',
      version: VERSION,
      pid: process.pid,
      uptimeMs: this.#uptimeMs(),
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

  /** How the cluster and its stores stand, as far as this node knows. */
  status(): StatusAnswer {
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
      stores: this.node.stores().map(toStoreAnswer),
      warnings: this.#warnings.all,
    }
  }

  /**
   * The store that the agent serves under a name; it is opened if it is not open. A program that uses `node.store` instead
   * has it for itself.
   * @throws HearsayError as `node.store`
   */
  store(name: string): Promise<ReplicatedStore> {
    return this.#stores.get(name)
  }

  /**
   * Reads the configuration anew and applies what can change now, or nothing of it.
   * @throws HearsayError ERR_UNSUPPORTED without the option `reload`; what that throws
   */
  async reload(): Promise<Reloaded> {
    if (this.#options.reload !== undefined) return this.#options.reload(this.node)
    throw new HearsayError('ERR_UNSUPPORTED', 'a program made this agent: there is no configuration to read again')
  }

  /**
   * Shows gauges and counters through OpenTelemetry too: those of `GET /metrics`, without times.
   * @param meter of `@opentelemetry/api`
   * @returns a function that ends it
   */
  observe(meter: OpenTelemetryMeter): () => void {
    return this.#metrics.observe(meter)
  }

  /** Leaves the cluster on purpose, then ends. */
  leave(): Promise<void> {
    return this.#leave().then(() => this.close())
  }

  /** Ends at once, without a word to the cluster. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  /** Leaves and ends. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.leave()
  }

  #createHandlers(): Handlers {
    const { handlers = [], logger } = this.#options
    const agent = (): HandlerAgent => {
      return { name: this.node.name, tags: this.node.tags, httpAddress: this.httpAddress }
    }
    const warn = (warning: NodeWarning): void => this.#warnings.add(warning)
    return new Handlers(this.node, handlers.map(checkHandler), { agent, logger, warn })
  }

  #uptimeMs(): number {
    return Math.round(performance.now() - this.#startedAt)
  }

  #partition(): PartitionAnswer | null {
    const { partition } = this.node
    return partition === undefined ? null : { ...partition.view, mayWrite: partition.mayWrite }
  }

  #leave(): Promise<void> {
    this.#readiness.leave()
    this.#leaving ??= this.node.leave()
    return this.#leaving
  }

  /** For a request: its answer must be out before the server closes. */
  async #leaveThenEnd(): Promise<void> {
    await this.#leave()
    setTimeout(() => void this.close(), ANSWER_MS)
  }

  /** Somebody may close the node itself, or abort it. When the agent leaves, its end comes once the answer is out. */
  async #endWithNode(): Promise<void> {
    await this.node.events({ types: [] }).next() // a stream of nothing, which ends with the node
    if (this.#leaving === undefined) await this.close()
  }

  async #close(): Promise<void> {
    await Promise.all([this.#servers.close(), this.node.close(), this.#handlers.close()])
    this.#stopLog.abort()
    this.#markEnded()
  }
}

function namesByStatus(members: readonly Member[]): StatusAnswer['members'] {
  const names: Partial<Record<MemberStatus, string[]>> = {}
  for (const { name, status } of members) (names[status] ??= []).push(name)
  return names
}

/** No store's folder begins with a dot. */
const SNAPSHOT = '.snapshot'

/** How long an answer may take to go out, ms. */
const ANSWER_MS = 50

/**
 * Starts an agent. Resolves once it has bound its ports.
 * @throws what createNode throws; what `node.store` throws; HearsayError ERR_BAD_OPTION for a handler; HearsayError ERR_BAD_ADDRESS, ERR_INSECURE_BIND or ERR_PORT_IN_USE for HTTP and RPC, and
 *   ERR_ABORTED if the signal came before it was done
 */
export async function createAgent(options: AgentOptions = {}): Promise<Agent> {
  const { dataDir, handlers = [], logger } = options
  handlers.forEach(checkHandler)
  if (dataDir !== undefined) await makeDataDir(dataDir)
  const snapshot = dataDir === undefined ? {} : { snapshot: join(dataDir, SNAPSHOT) }
  const log = new RecentLog(logger)
  const node = await createNode({ ...snapshot, ...nodeOptionsOf(options), logger: log })
  const agent = new Agent(options, node, log)
  try {
    await agent.begin()
  } catch (error) {
    await agent.close()
    throw error
  }
  if (options.signal?.aborted === true) {
    await agent.close()
    throw new HearsayError('ERR_ABORTED', 'the agent was aborted while it began')
  }
  return agent
}
