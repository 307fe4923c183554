import type { StoreOptions } from 'hearsay'
import { type Env, MemoryStorage, StoreReplica } from 'hearsay/protocols'
import { Simulation } from 'hearsay/sim'
import { uniformPeerSampler } from '../cluster/uniform-peer-sampler.ts'

/** The number of nodes in the store. */
export const NODES = 8
/** The number of keys that are deleted. */
export const KEYS = 50
/** A tombstone (the paper's death certificate) is active for one minute and dormant for ten more. */
const SETTINGS: Partial<StoreOptions> = { tombstoneMs: 60_000, dormantMs: 600_000 }

/** A scenario in which some nodes are partitioned while the others delete keys that all nodes had. */
export interface PartitionScenario {
  readonly seed: number
  /** The number of partitioned nodes. They can still reach each other. */
  readonly partitioned: number
  readonly partitionMs: number
  /** The number of other nodes that keep their storage until the partition heals. Default: all. */
  readonly retaining?: number
}

/** Returns the share of deleted keys that exist again on any node two minutes after the partition heals. */
export function resurrectedShare({
  seed,
  partitioned,
  partitionMs,
  retaining = NODES - partitioned,
}: PartitionScenario): number {
  const cluster = new StoreCluster(seed)
  const { sim, stores } = cluster
  for (const key of cluster.keys) stores[0]?.set(key, Uint8Array.of(1))
  sim.run(SETTLED_MS)
  const indexes = stores.map((_, i) => i)
  const heal = sim.network.partition(indexes.slice(0, partitioned), indexes.slice(partitioned))
  for (const key of cluster.keys) stores[partitioned]?.delete(key)
  sim.run(partitionMs)
  for (const node of indexes.slice(partitioned + retaining)) cluster.wipe(node)
  heal()
  sim.run(SETTLED_MS)
  return cluster.keys.filter((key) => stores.some((store) => store.get(key) !== undefined)).length / KEYS
}

/** A simulated cluster running the production store. */
class StoreCluster {
  readonly sim: Simulation
  readonly stores: StoreReplica[] = []
  readonly keys: readonly string[] = Array.from({ length: KEYS }, (_, i) => `key-${i}`)
  readonly #storages = Array.from({ length: NODES }, () => new MemoryStorage())

  constructor(seed: number) {
    this.sim = new Simulation({ seed, trace: 'off', network: { latency: { kind: 'uniform', minMs: 1, maxMs: 50 } } })
    for (let i = 0; i < NODES; i++) this.sim.addNode(this.#createLayer)
  }

  /** Restarts a node with empty storage. */
  wipe(node: number): void {
    this.#storages[node] = new MemoryStorage()
    this.sim.nodes[node]?.restart(this.#createLayer)
  }

  readonly #createLayer = (env: Env): StoreReplica => {
    const storage = this.#storages[env.self] as MemoryStorage
    const setup = { storage, secret: new Uint8Array(16), wallMs: () => EPOCH_MS + this.sim.now }
    const store = new StoreReplica(env, uniformPeerSampler(this.sim, env), setup, SETTINGS)
    this.stores[env.self] = store
    return store
  }
}

/** The wall-clock time at the start of the simulation, in milliseconds since the epoch. */
const EPOCH_MS = 1_700_000_000_000
const SETTLED_MS = 120_000
