import { setTimeout as sleep } from 'node:timers/promises'
import type { LocalAgent } from './local-agent.ts'
import type { LocalCluster } from './local-cluster.ts'
import type { UpLine } from './up-line.ts'

/** How long the demo waits after the cluster has converged, before it kills an agent. */
const DRILL_DELAY_MS = 1500

/** Restarts a demo agent that has exited. The restart waits until all other agents have detected the failure. */
export class AgentSupervisor {
  readonly #cluster: LocalCluster
  readonly #signal: AbortSignal
  readonly #onLine = (line: UpLine): void => {
    if (line.type === 'failed-everywhere') void this.#restart(line.name)
  }

  constructor(cluster: LocalCluster, signal: AbortSignal) {
    this.#cluster = cluster
    this.#signal = signal
    cluster.on('line', this.#onLine)
    signal.addEventListener('abort', () => cluster.off('line', this.#onLine), { once: true })
  }

  /**
   * Waits for the cluster to converge, and kills the last agent. Then waits for that agent to restart and for the
   * cluster to converge again.
   */
  async drill(): Promise<void> {
    const victim = this.#cluster.agents.at(-1) as LocalAgent
    await this.#cluster.until(() => this.#cluster.isConverged, this.#signal)
    await sleep(DRILL_DELAY_MS, undefined, { signal: this.#signal })
    await this.#cluster.kill(victim)
    await this.#cluster.until(() => victim.state === 'running', this.#signal)
    await this.#cluster.until(() => this.#cluster.isConverged, this.#signal)
  }

  async #restart(name: string): Promise<void> {
    const agent = this.#cluster.agents.find((candidate) => candidate.name === name)
    if (agent === undefined || agent.state !== 'down' || agent.staysDown || this.#signal.aborted) return
    await this.#cluster
      .restart(agent)
      .catch((error: unknown) => this.#signal.aborted || this.#cluster.reportProblem(`${name} did not start`, error))
  }
}
