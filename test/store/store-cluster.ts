import type { Env, PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../packages/hearsay/src/core/message.ts'
import { drawn } from '../../packages/hearsay/src/base/rng.ts'
import { simWire } from '../../packages/hearsay/src/codec/index.ts'
import type { PeerSampler } from '../../packages/hearsay/src/core/ports.ts'
import { type NetworkOptions, Simulation } from '../../packages/hearsay/src/sim/index.ts'
import { type ConflictPolicy, Store, type StoreEvent, type StoreOptions } from '../../packages/hearsay/src/protocols/state/index.ts'
import { SHARED_KEY } from '../support/item-sets.ts'
import { NumberedEnv } from './numbered-env.ts'
import { SimulatedDisk } from './simulated-disk.ts'

/** A cluster with a store. */
export interface StoreClusterOptions {
  readonly seed: number
  readonly nodes: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<StoreOptions>
  readonly conflicts?: Readonly<Record<string, ConflictPolicy>>
  /** Whether messages become bytes on their way. */
  readonly wire?: boolean
  /** What stands between a node and the network. */
  readonly wrap?: (env: Env) => Env
}

/** When the simulation begins, ms since 1970. */
const EPOCH_MS = 1_700_000_000_000

/** Stores in virtual time, with nothing below them but disks. Nobody is told who is dead. */
export class StoreCluster {
  readonly sim: Simulation
  readonly stores: Store[] = []
  readonly disks: SimulatedDisk[] = []
  /** How far each node's wall clock is off, ms. */
  readonly skewMs: number[] = []
  /** What all nodes have told, oldest first. */
  readonly told: (StoreEvent & { readonly node: number })[] = []
  readonly #options: StoreClusterOptions

  constructor(options: StoreClusterOptions) {
    this.#options = options
    const { seed, nodes, network, wire = false } = options
    const latency = { kind: 'uniform', minMs: 1, maxMs: 50 } as const
    this.sim = new Simulation({ seed, network: { latency, ...network }, sizeOf: bytesOf, ...(wire && simWire(nodes)) })
    this.sim.onEvent(({ index }, event) => this.told.push({ ...(event as StoreEvent), node: index }))
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.make)
  }

  /** Starts a node, for the first time or again. */
  readonly make = (env: Env): Store => {
    const { settings, conflicts = {}, wire = false, wrap = (own: Env) => own } = this.#options
    const disk = (this.disks[env.self] ??= new SimulatedDisk(this.sim, env.self)).reopen()
    const wallMs = (): number => EPOCH_MS + this.sim.now + (this.skewMs[env.self] ?? 0)
    const setup = { storage: disk, secret: SHARED_KEY, wallMs, conflicts }
    const store = new Store(wrap(wire ? new NumberedEnv(env) : env), this.#othersOf(env), setup, settings)
    this.stores[env.self] = store
    return store
  }

  /** The stores of nodes that run. */
  get live(): Store[] {
    return this.stores.filter((_, i) => this.sim.nodes[i]?.state === 'up')
  }

  /** Whether all that run have the same records. */
  get isEqual(): boolean {
    return new Set(this.live.map(({ digest }) => digest)).size === 1
  }

  /** The dead are among them: nobody has told. */
  #othersOf(env: Env): PeerSampler {
    const others = (): PeerId[] => this.sim.nodes.map(({ peer }) => peer).filter((peer) => peer !== env.self)
    return {
      get neighbours() {
        return others()
      },
      sample: (count) => drawn(others(), count, () => env.random()),
    }
  }

  /** Cuts a node off from all others. @returns a function that ends it */
  cutOff(node: number): () => void {
    const others = this.sim.nodes.map(({ peer }) => peer).filter((peer) => peer !== node)
    return this.sim.network.partition([node], others)
  }
}

/** Bytes of a message, roughly as a codec would have it. */
function bytesOf(message: Message): number {
  let size = 16
  for (const field of Object.values(message)) {
    if (field instanceof Uint8Array) size += field.length
    else if (Array.isArray(field)) for (const item of field as Uint8Array[]) size += item.length + 2
  }
  return size
}
