import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { AgentClient } from '../agent-client.ts'
import { fetchInstances } from '../catalog/catalog-client.ts'
import type { LocalAgent } from './local-agent.ts'
import type { LocalCluster } from './local-cluster.ts'
import type { ServiceLine } from './up-line.ts'

/**
 * The demo services. `step` selects the nodes that run a service: 1 means every node, 2 every second node, and so on.
 */
const SERVICES = [
  { name: 'web', step: 1, check: 'HTTP' },
  { name: 'api', step: 2, check: 'HTTP' },
  { name: 'cache', step: 3, check: 'TCP' },
] as const
/** The KV entries that the first agent writes when it starts. */
const SETTINGS = {
  'config/web/features': { checkout: true, reviews: false },
  'config/api/limits': { requestsPerSecond: 200, timeoutMs: 2000 },
  'config/cache/ttl-seconds': 300,
}
const POLL_INTERVAL_MS = 250
const POLL_TIMEOUT_MS = 1000

/** The demo services, as one agent sees them. */
export interface ServicesView {
  readonly by: Pick<LocalAgent, 'name' | 'http' | 'dns'>
  readonly services: readonly ServiceLine[]
}

/**
 * Runs the demo services: starts small HTTP servers for each running agent, registers them with health checks, and
 * tracks their health.
 */
export class DemoServices {
  view: ServicesView | undefined
  readonly #cluster: LocalCluster
  readonly #servers = new Map<string, Server[]>()
  readonly #broken = new Set<string>()

  /** @param signal - Stops the servers. */
  constructor(cluster: LocalCluster, signal: AbortSignal) {
    this.#cluster = cluster
    cluster.on('line', (line) => {
      if (line.type === 'agent-exited') this.#stop(line.name)
      if (line.type !== 'agent-started' || signal.aborted) return
      this.#start(line).catch((error: unknown) => {
        if (this.#servers.has(line.name)) cluster.reportProblem(`the services of ${line.name} did not start`, error)
      })
    })
    signal.addEventListener('abort', () => this.#servers.forEach((_, name) => this.#stop(name)))
    void this.#poll(signal)
  }

  /** Toggles a failure of the node's `web` instance. While failing, the instance responds with status 503. */
  toggleFailure({ name }: LocalAgent): void {
    if (!this.#broken.delete(name)) this.#broken.add(name)
  }

  async #start({ name: node, http }: Pick<LocalAgent, 'name' | 'http'>): Promise<void> {
    const index = this.#cluster.agents.findIndex(({ name }) => name === node)
    const servers: Server[] = []
    this.#servers.set(node, servers)
    const register = async ({ name, check }: (typeof SERVICES)[number]): Promise<void> => {
      const { serveClients } = await import('../../http/serve-clients.ts')
      const server = createServer()
      serveClients(server, { tokenNameOf: () => undefined, onEvicted: () => {} }, (_request, response) => {
        response.writeHead(name === 'web' && this.#broken.has(node) ? 503 : 200).end(`${name} on ${node}\n`)
      })
      servers.push(server.unref())
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const { port } = server.address() as AddressInfo
      const target = check === 'HTTP' ? `http://127.0.0.1:${port}/` : `127.0.0.1:${port}`
      const body = { Name: name, Port: port, Check: { [check]: target, Interval: '1s', Status: 'passing' } }
      await new AgentClient(http).consul('/v1/agent/service/register', { method: 'PUT', body })
    }
    await Promise.all(SERVICES.filter(({ step }) => index % step === 0).map(register))
    for (const [key, body] of Object.entries(index === 0 ? SETTINGS : {}))
      await new AgentClient(http).consul(`/v1/kv/${key}`, { method: 'PUT', body })
  }

  #stop(node: string): void {
    for (const server of this.#servers.get(node) ?? []) server.close().closeAllConnections()
    this.#servers.delete(node)
    this.#broken.delete(node)
  }

  /** Polls one agent for the health of the services. If that agent stops running, polls another agent instead. */
  async #poll(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const running = this.#cluster.agents.filter(({ state }) => state === 'running')
      const agent = running.find((one) => one === this.view?.by) ?? running[0]
      if (agent === undefined) this.view = undefined
      else await this.#refresh(agent, signal).catch(() => {}) // the agent was paused or has exited
      await sleep(POLL_INTERVAL_MS, undefined, { signal }).catch(() => {})
    }
  }

  async #refresh(agent: LocalAgent, signal: AbortSignal): Promise<void> {
    const client = new AgentClient(agent.http, POLL_TIMEOUT_MS)
    const services: ServiceLine[] = []
    for (const { name } of SERVICES) {
      const instances = await fetchInstances(client, name, { signal })
      const nodesWith = (status: string): string[] =>
        instances.flatMap((one) => (one.status === status ? one.node : []))
      services.push({ name, passing: nodesWith('passing'), critical: nodesWith('critical') })
    }
    for (const [i, service] of services.entries())
      if (JSON.stringify(service) !== JSON.stringify(this.view?.services[i] ?? { ...service, passing: [] }))
        this.#cluster.emitLine({ type: 'service', by: agent.name, ...service })
    this.view = { by: agent, services }
  }
}
