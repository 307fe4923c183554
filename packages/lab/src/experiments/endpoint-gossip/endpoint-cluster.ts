import { CassandraPhiAccrual } from 'hearsay'
import { ENDPOINT_PROTOCOL, EndpointGossip, type EndpointGossipOptions } from 'hearsay-extras/unstable'
import type { PeerId } from 'hearsay/core'
import type { NetworkOptions } from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'

/** Options for {@link EndpointCluster}. */
export interface EndpointClusterOptions {
  readonly seed: number
  readonly nodes: number
  /** The number of seed nodes. The nodes with the lowest indexes are the seeds. */
  readonly seeds: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<EndpointGossipOptions>
}

/** A simulated cluster running the production endpoint gossip layer with Cassandra's failure detector. */
export class EndpointCluster extends LayerCluster<EndpointGossip> {
  constructor({ seed, nodes, seeds, network = {}, settings = {} }: EndpointClusterOptions) {
    const seedPeers = Array.from({ length: seeds }, (_, i) => i as PeerId)
    super({ seed, nodes, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 10 }, ...network } }, (stack) =>
      stack.mount(
        ENDPOINT_PROTOCOL,
        (env) => new EndpointGossip(env, seedPeers, () => new CassandraPhiAccrual(), settings),
      ),
    )
    this.start()
  }

  /**
   * Checks that each node knows which nodes are live. Describes the first wrong view, or returns undefined if all views
   * are correct.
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
