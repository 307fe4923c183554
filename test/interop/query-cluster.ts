import { createNode, type HearsayNode } from '../../packages/hearsay/src/index.ts'
import { freePorts } from '../support/free-ports.ts'
import { SerfAgent } from '../support/serf-agent.ts'
import { waitUntil } from '../support/wait-until.ts'

/** How long a member may take to respond. A Serf agent starts a shell for each query. */
export const ANSWER_MS = 5000
const SIDE = 3

/** Three Serf agents and three hearsay nodes that all respond to the query `who` with their name. */
export class QueryCluster {
  readonly serfAgents: readonly SerfAgent[]
  readonly nodes: HearsayNode[] = []
  readonly #program: string

  private constructor(program: string, serfAgents: readonly SerfAgent[]) {
    this.#program = program
    this.serfAgents = serfAgents
  }

  /** Starts all six members and waits until membership has converged. */
  static async start(program: string): Promise<QueryCluster> {
    const ports = await freePorts(2 * SIDE)
    const serfAgents = Array.from({ length: SIDE }, (_, i) => {
      const name = `serf-${i + 1}`
      const args = ['-tag=kind=serf', `-event-handler=query:who=printf ${name}`]
      return new SerfAgent({ program, name, port: ports[2 * i] as number, rpcPort: ports[2 * i + 1] as number, args })
    })
    const cluster = new QueryCluster(program, serfAgents)
    try {
      await cluster.#start()
    } catch (error) {
      await cluster.stop()
      throw error
    }
    return cluster
  }

  get names(): readonly string[] {
    return [...this.serfAgents, ...this.nodes].map(({ name }) => name).toSorted()
  }

  /** Starts a Serf agent with the name of an existing one. */
  async startDuplicateName(): Promise<SerfAgent> {
    const [port = 0, rpcPort = 0] = await freePorts(2)
    const twin = new SerfAgent({ program: this.#program, name: 'serf-1', port, rpcPort })
    return twin.start(this.nodes[0]?.address)
  }

  async stop(): Promise<void> {
    await Promise.all([...this.nodes.map((node) => node.close()), ...this.serfAgents.map((serf) => serf.kill())])
  }

  async #start(): Promise<void> {
    const join = this.serfAgents[0]?.address ?? ''
    for (const [i, serf] of this.serfAgents.entries()) await serf.start(i === 0 ? undefined : join)
    for (let i = 1; i <= SIDE; i++) {
      const name = `hearsay-${i}`
      const node = await createNode({ name, bind: '127.0.0.1:0', join, tags: { kind: 'hearsay' } })
      node.on('query', (query) => (query.name === 'who' ? query.respond(name) : undefined))
      this.nodes.push(node)
    }
    await waitUntil('all members see each other alive', () => this.#isConverged(), { timeoutMs: 90_000 })
  }

  async #isConverged(): Promise<boolean> {
    const ofSerfs = await Promise.all(this.serfAgents.map(async (serf) => Object.values(await serf.statuses())))
    const ofNodes = this.nodes.map((node) => node.members().map(({ status }) => status as string))
    return [...ofSerfs, ...ofNodes].every(
      (statuses) =>
        statuses.join() ===
        Array(2 * SIDE)
          .fill('alive')
          .join(),
    )
  }
}
