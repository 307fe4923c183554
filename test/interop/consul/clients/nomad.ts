import type { TestProcess } from '../../../support/child-process.ts'
import { freePorts } from '../../../support/free-ports.ts'
import type { AgentName, Cluster } from './cluster.ts'
import { npmClient } from './npm-consul.ts'

/** Two Nomad servers that know only their own agent, and find each other through the catalog. */
export class NomadServers {
  readonly #cluster: Cluster
  readonly #processes = new Map<AgentName, TestProcess>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Waits until both have registered their three services, and have elected a leader, which takes two votes. */
  async start(): Promise<void> {
    await this.#startServer('host-1')
    await this.untilListed(['host-1'], false)
    const port = await this.#startServer('edge')
    await this.untilListed(['edge', 'host-1'], false)
    const hasLeader = async (): Promise<boolean> =>
      /:\d+"/.test(await (await fetch(`http://127.0.0.1:${port}/v1/status/leader`)).text())
    await this.#cluster.until('Nomad has a leader', hasLeader, () => this.#logs())
  }

  signal(agent: AgentName, signal: NodeJS.Signals): void {
    this.#processes.get(agent)?.signal(signal)
  }

  /** Waits until the catalog has the HTTP, RPC and Serf services of exactly these servers. */
  async untilListed(agents: readonly AgentName[], passing: boolean): Promise<void> {
    let seen: string[] = []
    const expected = agents.flatMap((agent) => ['http', 'rpc', 'serf'].map((tag) => `${agent} ${tag}`)).join()
    const isListed = async (): Promise<boolean> => {
      const entries = await npmClient(this.#cluster, 'edge').health.service({
        service: 'nomad',
        ...(passing && { passing }),
      })
      seen = entries.map(({ Node, Service }) => `${Node.Node} ${Service.Tags.join()}`).sort()
      return seen.join() === expected
    }
    await this.#cluster.until(`the catalog has Nomad's services ${expected}`, isListed, () => [seen, this.#logs()])
  }

  async #startServer(agent: AgentName): Promise<number> {
    const [http = 0, rpc, serf] = await freePorts(3)
    const config = this.#cluster.write(`nomad-${agent}.json`, {
      name: agent,
      data_dir: this.#cluster.path(`nomad-${agent}`),
      disable_update_check: true,
      bind_addr: '127.0.0.1',
      ports: { http, rpc, serf },
      advertise: { http: '127.0.0.1', rpc: '127.0.0.1', serf: '127.0.0.1' },
      server: { enabled: true, bootstrap_expect: 2 },
      consul: { address: this.#cluster.http(agent), token: this.#cluster.token },
    })
    this.#processes.set(agent, this.#cluster.spawn('nomad', ['agent', '-config', config]))
    return http
  }

  #logs(): string[] {
    return [...this.#processes.values()].map(({ output }) => output.slice(-1500))
  }
}
