import { below, unit } from '../../packages/hearsay/src/base/rng.ts'
import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import { EndpointCluster } from '../../packages/lab/src/experiments/endpoint-gossip/endpoint-cluster.ts'
import { applySchedule } from '../../packages/hearsay/src/sim/index.ts'
import type { RunOutcome } from '../support/seed.ts'
import { endFaults } from '../swarm/heal.ts'
import { planOf, SETTLE_MS } from '../swarm/plan.ts'

/** How one seed ended. */
export interface EndpointOutcome extends RunOutcome {
  /** Values that nodes have told of themselves. */
  readonly values: number
  /** Endpoints that an operator has removed, living ones among them. */
  readonly removals: number
  /** From the end of the faults until all live nodes believed the same, s. */
  readonly agreedAfterS: number
}

const HEAL_LIMIT_MS = 180_000
const LOOK_MS = 1000
const KEYS = 4
const MAX_BETWEEN_MS = 5000

/** One random cluster whose nodes tell values, random faults, then peace: all must know who lives and what they tell. */
export function runEndpointSeed(seed: number): EndpointOutcome {
  const { nodes, durationMs, loss, schedule } = planOf(seed)
  const network = { loss, duplication: 0.02, reordering: { probability: 0.02, maxMs: 2000 } }
  const cluster = new EndpointCluster({ seed, nodes, seeds: Math.min(3, nodes), network })
  const telling = new TellingNodes(cluster)
  applySchedule(cluster.sim, schedule, { restart: cluster.make })
  cluster.sim.run(SETTLE_MS + durationMs)
  telling.isOver = true
  endFaults(cluster.sim)
  const healedAt = cluster.sim.now
  const wrong = (): string | undefined => cluster.disagreement() ?? telling.wrong()
  const hasAgreed = cluster.sim.runUntil(() => wrong() === undefined, HEAL_LIMIT_MS, LOOK_MS)
  return {
    ...{ nodes, faults: schedule.length, values: telling.values, removals: telling.removals },
    ...{ agreedAfterS: (cluster.sim.now - healedAt) / 1000, traceHash: cluster.sim.traceHash },
    failure: hasAgreed ? undefined : wrong(),
  }
}

/** Nodes that tell a value now and then, and an operator who removes one here and there. */
class TellingNodes {
  isOver = false
  values = 0
  removals = 0
  readonly #cluster: EndpointCluster
  readonly #random: () => number

  constructor(cluster: EndpointCluster) {
    this.#cluster = cluster
    this.#random = () => cluster.sim.workload.next()
    for (const { index } of cluster.sim.nodes) this.#tellLater(index)
  }

  /** Whether some live node has another value of a live node than that node itself. */
  wrong(): string | undefined {
    const { live, layers } = this.#cluster
    for (const owner of live) {
      for (let key = 0; key < KEYS; key++) {
        const valueAt = (node: number): string =>
          Array.from(layers[node]?.get(owner as PeerId, `key-${key}`) ?? []).join()
        const other = live.find((node) => valueAt(node) !== valueAt(owner))
        if (other !== undefined)
          return `node ${other} has "${valueAt(other)}" of node ${owner}, not "${valueAt(owner)}"`
      }
    }
    return undefined
  }

  #tellLater(node: number): void {
    const { sim, layers } = this.#cluster
    sim.at(sim.now + unit(this.#random) * MAX_BETWEEN_MS, () => {
      if (this.isOver) return
      if (sim.nodes[node]?.state === 'up') this.#act(node, layers)
      this.#tellLater(node)
    })
  }

  #act(node: number, layers: EndpointCluster['layers']): void {
    const layer = layers[node]
    const other = below(this.#random, layers.length) as PeerId
    if (below(this.#random, 100) === 0 && layer?.remove(other) === true) this.removals++
    layer?.set(`key-${below(this.#random, KEYS)}`, Uint8Array.of(this.#random() & 255))
    this.values++
  }
}
