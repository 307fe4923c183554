import type { Env } from '../../../../hearsay/src/core/env.ts'
import { Simulation } from '../../../../hearsay/src/sim/index.ts'
import { MemoryStorage, Store, type StoreOptions } from '../../../../hearsay/src/protocols/state/index.ts'
import { everybodyElse } from '../cluster/everybody-else.ts'

/** Nodes of the store. */
export const NODES = 8
/** Keys that are deleted. */
export const KEYS = 50
/** A certificate counts for a minute and is dormant for ten more. */
const SETTINGS: Partial<StoreOptions> = { certificateMs: 60_000, dormantMs: 600_000 }

/** Some nodes are cut off while the others delete what all had. */
export interface Absence {
  readonly seed: number
  /** How many nodes are cut off; they still hear each other. */
  readonly away: number
  readonly awayMs: number
  /** How many of the others keep their storage until then. Default: all. */
  readonly retaining?: number
}

/** @returns the share of the deleted keys that are there again, on any node, two minutes after all have met */
export function returning({ seed, away, awayMs, retaining = NODES - away }: Absence): number {
  const cluster = new Stores(seed)
  const { sim, stores } = cluster
  for (const key of cluster.keys) stores[0]?.set(key, Uint8Array.of(1))
  sim.run(SETTLED_MS)
  const indexes = stores.map((_, i) => i)
  const heal = sim.network.partition(indexes.slice(0, away), indexes.slice(away))
  for (const key of cluster.keys) stores[away]?.delete(key)
  sim.run(awayMs)
  for (const node of indexes.slice(away + retaining)) cluster.wipe(node)
  heal()
  sim.run(SETTLED_MS)
  return cluster.keys.filter((key) => stores.some((store) => store.get(key) !== undefined)).length / KEYS
}

/** The store that ships, in virtual time. */
class Stores {
  readonly sim: Simulation
  readonly stores: Store[] = []
  readonly keys: readonly string[] = Array.from({ length: KEYS }, (_, i) => `key-${i}`)
  readonly #storages = Array.from({ length: NODES }, () => new MemoryStorage())

  constructor(seed: number) {
    this.sim = new Simulation({ seed, trace: 'off', network: { latency: { kind: 'uniform', minMs: 1, maxMs: 50 } } })
    for (let i = 0; i < NODES; i++) this.sim.addNode(this.#make)
  }

  /** A node starts again, with nothing. */
  wipe(node: number): void {
    this.#storages[node] = new MemoryStorage()
    this.sim.nodes[node]?.restart(this.#make)
  }

  readonly #make = (env: Env): Store => {
    const storage = this.#storages[env.self] as MemoryStorage
    const setup = { storage, secret: new Uint8Array(16), wallMs: () => EPOCH_MS + this.sim.now }
    const store = new Store(env, everybodyElse(this.sim, env), setup, SETTINGS)
    this.stores[env.self] = store
    return store
  }
}

/** When the simulation begins, ms since 1970. */
const EPOCH_MS = 1_700_000_000_000
const SETTLED_MS = 120_000
