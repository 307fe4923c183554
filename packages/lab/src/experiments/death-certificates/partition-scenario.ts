import type { Env } from 'hearsay/core'
import { MemoryStorage, STORE_PROTOCOL, type StoreOptions, StoreReplica } from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { uniformPeerSampler } from '../cluster/uniform-peer-sampler.ts'

/** The number of nodes in the store. */
export const NODES = 8
/** The number of keys that are deleted. */
export const KEYS = 50
/** A tombstone (the paper's death certificate) is kept for ten minutes. */
const SETTINGS: Partial<StoreOptions> = { tombstoneMs: 600_000 }

/**
 * A scenario in which all nodes start with the same keys. A partition then cuts off some nodes, while the others delete
 * keys.
 */
export interface PartitionScenario {
  readonly seed: number
  /** The number of nodes that the partition cuts off. These nodes can still reach each other. */
  readonly partitioned: number
  readonly partitionMs: number
  /**
   * The number of nodes that keep their storage, among those that saw the deletions. The rest of that group restarts
   * empty before the partition heals. Default: all keep their storage.
   */
  readonly retaining?: number
}

/**
 * Returns the share of deleted keys that have reappeared on at least one node. The share is measured two minutes after
 * the partition heals.
 */
export function resurrectedShare({
  seed,
  partitioned,
  partitionMs,
  retaining = NODES - partitioned,
}: PartitionScenario): number {
  const keys = Array.from({ length: KEYS }, (_, i) => `key-${i}`)
  const storages = Array.from({ length: NODES }, () => new MemoryStorage())
  const { sim, layers: stores, createLayer } = storeCluster(seed, storages)
  for (const key of keys) stores[0]?.set(key, Uint8Array.of(1))
  sim.run(SETTLED_MS)
  const indexes = stores.map((_, i) => i)
  const heal = sim.network.partition(indexes.slice(0, partitioned), indexes.slice(partitioned))
  for (const key of keys) stores[partitioned]?.delete(key)
  sim.run(partitionMs)
  for (const node of indexes.slice(partitioned + retaining)) {
    storages[node] = new MemoryStorage()
    sim.nodes[node]?.restart(createLayer)
  }
  heal()
  sim.run(SETTLED_MS)
  return keys.filter((key) => stores.some((store) => store.get(key) !== undefined)).length / KEYS
}

/** Starts a simulated cluster that runs the production store code. The nodes keep their data in `storages`. */
function storeCluster(seed: number, storages: readonly MemoryStorage[]): LayerCluster<StoreReplica> {
  const network = { latency: { kind: 'uniform', minMs: 1, maxMs: 50 } } as const
  return new LayerCluster({ seed, nodes: NODES, trace: 'off', network }, (stack, env, sim) => {
    const storage = storages[env.self] as MemoryStorage
    const setup = { storage, wallMs: () => EPOCH_MS + sim.now }
    return stack.mount(
      STORE_PROTOCOL,
      (own: Env) => new StoreReplica(own, uniformPeerSampler(sim, env), setup, SETTINGS),
    )
  }).start()
}

/** The wall-clock time at the start of the simulation, in milliseconds since the epoch. */
const EPOCH_MS = 1_700_000_000_000
const SETTLED_MS = 120_000
