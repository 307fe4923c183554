import { sampleItems } from 'hearsay-common'
import type { Env, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'
import type { PeerSampler } from '../../../packages/hearsay/src/core/ports.ts'
import { STORE_PROTOCOL } from '../../../packages/hearsay/src/features/store/protocol/protocol.ts'
import type { StoreEvent } from '../../../packages/hearsay/src/features/store/protocol/replica/events.ts'
import type { StoreOptions } from '../../../packages/hearsay/src/features/store/protocol/replica/options.ts'
import type { ConflictPolicy } from '../../../packages/hearsay/src/features/store/protocol/replica/policies.ts'
import { StoreReplica } from '../../../packages/hearsay/src/features/store/protocol/replica/store-replica.ts'
import type { LayerFactory, NetworkOptions, Simulation } from '../../../packages/hearsay/src/sim/index.ts'
import { LayerCluster } from '../../../packages/lab/src/layers/layer-cluster.ts'
import { NumberedEnv } from './numbered-env.ts'
import { SimulatedDisk } from './simulated-disk.ts'

/** Options for a {@link StoreCluster}. */
export interface StoreClusterOptions {
  readonly seed: number
  readonly nodes: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<StoreOptions>
  readonly conflicts?: Readonly<Record<string, ConflictPolicy>>
  /** Whether messages are encoded with the real codec. */
  readonly wire?: boolean
  /** Wraps each node's environment, for example to inject faults. */
  readonly wrap?: (env: Env) => Env
}

/** The wall-clock time at the start of the simulation, in milliseconds since the Unix epoch. */
const EPOCH_MS = 1_700_000_000_000

/** Store replicas on simulated disks in virtual time, without membership or failure detection. */
export class StoreCluster {
  readonly sim: Simulation
  readonly stores: readonly StoreReplica[]
  /** Starts or restarts a node. */
  readonly make: LayerFactory
  readonly disks: SimulatedDisk[] = []
  /** Each node's clock skew in milliseconds. */
  readonly skewMs: number[] = []
  /** The events of all nodes, oldest first. */
  readonly events: (StoreEvent & { readonly node: number })[] = []
  readonly #options: StoreClusterOptions

  constructor(options: StoreClusterOptions) {
    this.#options = options
    const { seed, nodes, network, wire = false } = options
    const latency = { kind: 'uniform', minMs: 1, maxMs: 50 } as const
    const sizes = wire ? { encodes: true } : { sizeOf: bytesOf }
    const cluster = new LayerCluster({ seed, nodes, network: { latency, ...network }, ...sizes }, (stack) =>
      stack.mount(STORE_PROTOCOL, (env) => this.#createReplica(env)),
    )
    this.sim = cluster.sim
    this.stores = cluster.layers
    this.make = cluster.createLayer
    this.sim.onEvent(({ index }, event) => this.events.push({ ...(event as StoreEvent), node: index }))
    cluster.start()
  }

  #createReplica(env: Env): StoreReplica {
    const { settings, conflicts = {}, wire = false, wrap = (own: Env) => own } = this.#options
    const disk = (this.disks[env.self] ??= new SimulatedDisk(this.sim, env.self)).reopen()
    const wallMs = (): number => EPOCH_MS + this.sim.now + (this.skewMs[env.self] ?? 0)
    const setup = { storage: disk, wallMs, conflicts }
    return new StoreReplica(wrap(wire ? new NumberedEnv(env) : env), this.#othersOf(env), setup, settings)
  }

  /** The replicas of the running nodes. */
  get live(): StoreReplica[] {
    return this.stores.filter((_, i) => this.sim.nodes[i]?.state === 'up')
  }

  /** Whether all running nodes have the same records. */
  get isEqual(): boolean {
    return new Set(this.live.map(({ digest }) => digest)).size === 1
  }

  /** Samples from all other nodes, including dead ones. */
  #othersOf(env: Env): PeerSampler {
    const others = (): PeerId[] => this.sim.nodes.map(({ peer }) => peer).filter((peer) => peer !== env.self)
    return {
      get neighbors() {
        return others()
      },
      sample: (count) => sampleItems(others(), count, () => env.random()),
    }
  }

  /** Partitions a node from all others. Returns a function that heals the partition. */
  isolate(node: number): () => void {
    const others = this.sim.nodes.map(({ peer }) => peer).filter((peer) => peer !== node)
    return this.sim.network.partition([node], others)
  }
}

/** Approximates the encoded size of a message. */
function bytesOf(message: Message): number {
  let size = 16
  for (const field of Object.values(message)) {
    if (field instanceof Uint8Array) size += field.length
    else if (Array.isArray(field))
      for (const item of field as unknown[]) size += item instanceof Uint8Array ? item.length + 2 : 8
  }
  return size
}
