import { fileURLToPath } from 'node:url'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'
import { PeerServer } from '../../../test/support/peer-server.ts'
import { waitUntil } from '../../../test/support/wait-until.ts'
import { ForkedProcess } from '../../support/forked-process.ts'
import { cpuSeconds } from '../../support/process-cost.ts'
import type { Command, Load, Status } from './client-process.ts'
import type { ClientName } from './clients.ts'

/** The server program of each client that needs one. */
export const SERVERS = { redis: 'redis-server', 'redis-pipelined': 'redis-server', nats: 'nats-server' } as const

const SCRIPT = fileURLToPath(new URL('client-process.js', import.meta.url))
const PROCESSES = 6

/** Six application processes and their broker, if they need one. The first process publishes. */
export class Deployment {
  readonly name: ClientName
  readonly #server: PeerServer | undefined
  readonly #processes = Array.from({ length: PROCESSES }, () => new ForkedProcess<Command, Status>(SCRIPT))

  private constructor(name: ClientName, server: PeerServer | undefined) {
    this.name = name
    this.#server = server
  }

  /** Starts the processes, and subscribes as many as each load requires to its topic. */
  static async start(name: ClientName, loads: readonly Load[]): Promise<Deployment> {
    const server = name === 'hearsay' ? undefined : await PeerServer.start(SERVERS[name])
    const deployment = new Deployment(name, server)
    let address = server?.address
    for (const [i, child] of deployment.#processes.entries()) {
      const status = await child.request({ type: 'open', name, address })
      address ??= status.address
      for (const load of loads) if (i > 0 && i <= load.subscribers) await child.request({ type: 'subscribe', load })
    }
    return deployment
  }

  /**
   * Runs a load until every message has been delivered.
   * @returns The median latency in milliseconds for a timed load, and otherwise the CPU time per delivery in
   *   microseconds, summed over all processes and the broker.
   */
  async run(load: Load, seconds: number): Promise<number> {
    const messages = load.perSecond * seconds
    const expected = messages * load.subscribers
    const before = await this.#totals()
    await this.#processes[0]?.request({ type: 'publish', load, messages })
    let after = before
    const latencies: number[] = []
    await waitUntil(`${this.name} has delivered ${expected} messages`, async () => {
      after = await this.#totals()
      latencies.push(...after.latencies)
      return after.deliveries - before.deliveries === expected
    })
    return load.isTimed ? quantile(latencies, 0.5) : (after.cpu - before.cpu) / expected
  }

  async close(): Promise<void> {
    await Promise.all(this.#processes.map((child) => child.close()))
    await this.#server?.kill()
  }

  async #totals(): Promise<Omit<Status, 'address'>> {
    const all = await Promise.all(this.#processes.map((child) => child.request({ type: 'status' })))
    const serverCpu = this.#server === undefined ? 0 : 1e6 * cpuSeconds(this.#server.pid)
    return {
      cpu: all.reduce((sum, { cpu }) => sum + cpu, serverCpu),
      deliveries: all.reduce((sum, { deliveries }) => sum + deliveries, 0),
      latencies: all.flatMap(({ latencies }) => latencies),
    }
  }
}
