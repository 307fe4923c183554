import { Aggregation, AGGREGATION_PROTOCOL, type AggregationOptions, type NetworkOptions } from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'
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
export class AggregatingCluster extends LayerCluster<Aggregation> {
  constructor({ seed, nodes, network = {}, settings = {} }: AggregatingOptions) {
    super(
      { seed, nodes, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 50 }, ...network } },
      (stack, env, sim) => {
        const layer = stack.mount(
          AGGREGATION_PROTOCOL,
          (own) => new Aggregation(own, uniformPeerSampler(sim, env), settings),
        )
        layer.set('load', env.self)
        return layer
      },
    )
    this.start()
  }
}
