import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from '../../../packages/hearsay/src/platform/create-node.ts'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { waitUntil } from '../../support/wait-until.ts'

/** Parameters for a series of quick restarts. */
export interface RestartPlan {
  readonly nodes: number
  readonly restarts: number
  /** The downtime of each restart, in milliseconds. */
  readonly downtimeMs: number
  readonly progress: (text: string) => void
  readonly signal: AbortSignal
}

/** The totals over all restarts. */
export interface RestartTotals {
  readonly restarts: number
  /** The number of `fail` events. */
  readonly fails: number
  readonly suspicions: number
  readonly refutations: number
}

/** Closes real nodes one at a time without leaving, and restarts each shortly afterwards. */
export async function runShortRestarts(plan: RestartPlan): Promise<RestartTotals> {
  const cluster = new RestartingCluster()
  try {
    await cluster.open(plan.nodes)
    for (let i = 0; i < plan.restarts; i++) {
      plan.signal.throwIfAborted()
      if (i % 50 === 0) plan.progress(`restart ${i + 1} of ${plan.restarts}`)
      await cluster.restart(i % plan.nodes, plan.downtimeMs)
    }
    await sleep(LINGER_MS) // let pending suspicions expire
    return cluster.totals()
  } finally {
    await cluster.close()
  }
}

/** Longer than the minimum suspicion timeout. */
const LINGER_MS = 2000
const JOIN_TIMEOUT_MS = 30_000

class RestartingCluster {
  readonly #nodes: HearsayNode[] = []
  #restarts = 0
  #fails = 0
  #suspicions = 0
  #refutations = 0

  async open(count: number): Promise<void> {
    const ports = await freePorts(count) // outside the ephemeral range, so that no outgoing connection takes a stopped node's port
    for (const [i, port] of ports.entries()) this.#nodes.push(await this.#start(`n${i}`, `127.0.0.1:${port}`))
    await this.#allAlive()
  }

  async restart(index: number, downtimeMs: number): Promise<void> {
    const { name, address } = this.#nodes[index] as HearsayNode
    await this.#stop(index)
    await sleep(downtimeMs)
    this.#nodes[index] = await this.#start(name, address)
    this.#restarts++
    await this.#allAlive()
  }

  totals(): RestartTotals {
    for (const node of this.#nodes) this.#count(node)
    return {
      restarts: this.#restarts,
      fails: this.#fails,
      suspicions: this.#suspicions,
      refutations: this.#refutations,
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.close()))
  }

  async #start(name: string, bind: string): Promise<HearsayNode> {
    const join = this.#nodes.filter((node) => node.name !== name).map((node) => node.address)
    const node = await createNode({ name, bind, join })
    node.on('fail', () => this.#fails++)
    return node
  }

  async #stop(index: number): Promise<void> {
    const node = this.#nodes[index] as HearsayNode
    this.#count(node)
    await node.close()
  }

  #count(node: HearsayNode): void {
    const { suspicions, refutations } = node.stats()
    this.#suspicions += suspicions
    this.#refutations += refutations
  }

  #allAlive(): Promise<number> {
    const sees = (node: HearsayNode): boolean => this.#nodes.every(({ name }) => node.member(name)?.status === 'alive')
    return waitUntil('all nodes see each other alive', () => this.#nodes.every(sees), { timeoutMs: JOIN_TIMEOUT_MS })
  }
}
