import type { OpenStoreOptions, ReplicatedStore } from '../../../packages/hearsay/src/index.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../support/data-node.ts'

/** Options for {@link RegionCluster.start}. */
export interface RegionClusterOptions {
  readonly regions: readonly string[]
  readonly nodesPerRegion: number
  readonly options?: OpenStoreOptions
}

const REGION_LATENCY_MS = 60
const ZONES = 3

/** Whole nodes in several regions, in virtual time, that all have one store open. */
export class RegionCluster {
  readonly net: DataNetwork = dataNetwork({ regionLatencyMs: REGION_LATENCY_MS })
  readonly nodes: DataNode[] = []
  readonly stores: ReplicatedStore[] = []
  readonly #options: OpenStoreOptions

  private constructor(options: OpenStoreOptions) {
    this.#options = options
  }

  static async start({ regions, nodesPerRegion, options = {} }: RegionClusterOptions): Promise<RegionCluster> {
    const cluster = new RegionCluster(options)
    for (const region of regions) await cluster.addRegion(region, nodesPerRegion)
    await cluster.net.advance(2000)
    return cluster
  }

  /** The number of records that have crossed a region boundary. */
  get crossRegionRecords(): number {
    return this.nodes.flatMap((node) => node.stores()).reduce((sum, store) => sum + store.crossRegionRecords, 0)
  }

  /** Starts nodes that open the store at the same time, and returns their stores once they are ready. */
  async addRegion(region: string, count: number): Promise<ReplicatedStore[]> {
    const { net, nodes } = this
    for (let i = 0; i < count; i++) {
      const location = { region, zone: `${region}-${i % ZONES}` }
      nodes.push(await net.createNode({ name: `${region}${i}`, join: nodes[0]?.address ?? [], ...location }))
    }
    await net.until(() => nodes.every((node) => node.members().length === nodes.length), 60_000, 100)
    const stores = await Promise.all(nodes.slice(-count).map((node) => node.store('s', this.#options)))
    this.stores.push(...stores)
    await net.settle(Promise.all(stores.map((store) => store.ready())))
    return stores
  }
}
