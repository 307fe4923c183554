import { CassandraPhiAccrual } from 'hearsay'
import { EndpointGossip, type EndpointGossipOptions, type Env, type PeerId } from 'hearsay/protocols'
import { type NetworkOptions, Simulation } from 'hearsay/sim'

/** Options for {@link EndpointCluster}. */
export interface EndpointClusterOptions {
  readonly seed: number
  readonly nodes: number
  /** The number of seeds, which are the first nodes. */
  readonly seeds: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<EndpointGossipOptions>
}

/** A simulated cluster running the production endpoint gossip layer with Cassandra's failure detector. */
export class EndpointCluster {
  readonly sim: Simulation
  readonly layers: EndpointGossip[] = []
  readonly #seeds: readonly PeerId[]
  readonly #settings: Partial<EndpointGossipOptions>

  constructor({ seed, nodes, seeds, network = {}, settings = {} }: EndpointClusterOptions) {
    this.#seeds = Array.from({ length: seeds }, (_, i) => i as PeerId)
    this.#settings = settings
    this.sim = new Simulation({ seed, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 10 }, ...network } })
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.createLayer)
  }

  /** Creates the layer for a node that starts or restarts. */
  readonly createLayer = (env: Env): EndpointGossip => {
    const layer = new EndpointGossip(env, this.#seeds, () => new CassandraPhiAccrual(), this.#settings)
    this.layers[env.self] = layer
    return layer
  }

  /** The indexes of the running nodes. */
  get live(): number[] {
    return this.sim.nodes.filter(({ state }) => state === 'up').map(({ index }) => index)
  }

  /**
   * Describes the first node whose view of the live nodes is incorrect, or returns undefined if all views are correct.
   */
  disagreement(): string | undefined {
    const { live } = this
    for (const node of live) {
      const view = [...(this.layers[node] as EndpointGossip).neighbors, node].sort((a, b) => a - b)
      if (view.join() !== live.join()) return `node ${node} sees ${view.join()} as live, expected ${live.join()}`
    }
    return undefined
  }
}
