import type { Env, PeerId } from '../../../../hearsay/src/core/env.ts'
import { CassandraPhiAccrual } from '../../../../hearsay/src/protocols/detection/index.ts'
import { EndpointGossip } from '../../../../hearsay/src/protocols/membership/endpoint-state/endpoint-gossip.ts'
import type { EndpointGossipOptions } from '../../../../hearsay/src/protocols/membership/endpoint-state/options.ts'
import { type NetworkOptions, Simulation } from '../../../../hearsay/src/sim/index.ts'

/** A cluster that gossips endpoints' states. */
export interface EndpointClusterOptions {
  readonly seed: number
  readonly nodes: number
  /** How many of the first nodes are seeds. */
  readonly seeds: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<EndpointGossipOptions>
}

/** The layer that ships, with Cassandra's detector, in virtual time. */
export class EndpointCluster {
  readonly sim: Simulation
  readonly layers: EndpointGossip[] = []
  readonly #seeds: readonly PeerId[]
  readonly #settings: Partial<EndpointGossipOptions>

  constructor({ seed, nodes, seeds, network = {}, settings = {} }: EndpointClusterOptions) {
    this.#seeds = Array.from({ length: seeds }, (_, i) => i as PeerId)
    this.#settings = settings
    this.sim = new Simulation({ seed, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 10 }, ...network } })
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.make)
  }

  /** Starts a node, for the first time or again. */
  readonly make = (env: Env): EndpointGossip => {
    const layer = new EndpointGossip(env, this.#seeds, () => new CassandraPhiAccrual(), this.#settings)
    this.layers[env.self] = layer
    return layer
  }

  /** Nodes that run. */
  get live(): number[] {
    return this.sim.nodes.filter(({ state }) => state === 'up').map(({ index }) => index)
  }

  /** What is wrong with what live nodes believe of one another, if anything. */
  disagreement(): string | undefined {
    const { live } = this
    for (const node of live) {
      const believed = [...(this.layers[node] as EndpointGossip).neighbours, node].sort((a, b) => a - b)
      if (believed.join() !== live.join()) return `node ${node} takes ${believed.join()} for live, not ${live.join()}`
    }
    return undefined
  }
}
