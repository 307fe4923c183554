import type { Env } from '../../../../hearsay/src/core/env.ts'
import { type NetworkOptions, Simulation } from '../../../../hearsay/src/sim/index.ts'
import { Aggregation, type AggregationOptions } from '../../../../hearsay/src/protocols/state/index.ts'
import { everybodyElse } from '../cluster/everybody-else.ts'

/** A cluster that aggregates. */
export interface AggregatingOptions {
  readonly seed: number
  readonly nodes: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<AggregationOptions>
}

/** The layer that ships, in virtual time. Each node's load is its own number; nobody is told who is dead. */
export class AggregatingCluster {
  readonly sim: Simulation
  readonly layers: Aggregation[] = []
  readonly #settings: Partial<AggregationOptions>

  constructor({ seed, nodes, network = {}, settings = {} }: AggregatingOptions) {
    this.#settings = settings
    this.sim = new Simulation({ seed, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 50 }, ...network } })
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.make)
  }

  /** Starts a node, for the first time or again. */
  readonly make = (env: Env): Aggregation => {
    const layer = new Aggregation(env, everybodyElse(this.sim, env), this.#settings)
    layer.set('load', env.self)
    this.layers[env.self] = layer
    return layer
  }

  get live(): Aggregation[] {
    return this.layers.filter((_, i) => this.sim.nodes[i]?.state === 'up')
  }
}
