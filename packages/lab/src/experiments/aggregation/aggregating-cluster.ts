import { Aggregation, type AggregationOptions, type Env } from 'hearsay/protocols'
import { type NetworkOptions, Simulation } from 'hearsay/sim'
import { uniformPeerSampler } from '../cluster/uniform-peer-sampler.ts'

/** Options for {@link AggregatingCluster}. */
export interface AggregatingOptions {
  readonly seed: number
  readonly nodes: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<AggregationOptions>
}

/**
 * A simulated cluster running the production aggregation layer. Each node's load is its index. There is no failure
 * detector.
 */
export class AggregatingCluster {
  readonly sim: Simulation
  readonly layers: Aggregation[] = []
  readonly #settings: Partial<AggregationOptions>

  constructor({ seed, nodes, network = {}, settings = {} }: AggregatingOptions) {
    this.#settings = settings
    this.sim = new Simulation({ seed, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 50 }, ...network } })
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.createLayer)
  }

  /** Creates the layer for a node that starts or restarts. */
  readonly createLayer = (env: Env): Aggregation => {
    const layer = new Aggregation(env, uniformPeerSampler(this.sim, env), this.#settings)
    layer.set('load', env.self)
    this.layers[env.self] = layer
    return layer
  }

  get live(): Aggregation[] {
    return this.layers.filter((_, i) => this.sim.nodes[i]?.state === 'up')
  }
}
