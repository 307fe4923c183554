import type { Env } from '../../packages/hearsay/src/core/env.ts'
import type { LayerEvent } from '../../packages/hearsay/src/core/event.ts'
import { uniformPeerSampler } from '../../packages/lab/src/experiments/cluster/uniform-peer-sampler.ts'
import {
  type DataState,
  type PartitionGuardEvent,
  PartitionGuard,
  type PartitionOptions,
} from '../../packages/hearsay/src/protocols/guard/index.ts'
import { type NetworkOptions, Simulation } from '../../packages/hearsay/src/sim/index.ts'

/** Options for {@link GuardedCluster}. */
export interface GuardedOptions {
  readonly seed: number
  readonly nodes: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<PartitionOptions>
  readonly data?: (node: number) => DataState
}

/** A simulated cluster that runs only partition guards. */
export class GuardedCluster {
  readonly sim: Simulation
  readonly guards: PartitionGuard[] = []
  /** The events of each node, oldest first. */
  readonly events: PartitionGuardEvent[][] = []
  readonly #options: GuardedOptions

  constructor(options: GuardedOptions) {
    this.#options = options
    const { seed, nodes, network } = options
    this.sim = new Simulation({ seed, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 50 }, ...network } })
    this.sim.onEvent(({ index }, event: LayerEvent) => (this.events[index] ??= []).push(event as PartitionGuardEvent))
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.createLayer)
  }

  /** Creates a node's guard, on first start or restart. */
  readonly createLayer = (env: Env): PartitionGuard => {
    const { nodes, settings, data } = this.#options
    const options = { expected: nodes, policy: 'read-only-minority' as const, ...settings }
    const guard = new PartitionGuard(env, uniformPeerSampler(this.sim, env), options, data && (() => data(env.self)))
    this.guards[env.self] = guard
    return guard
  }

  /** The running nodes. */
  get live(): number[] {
    return this.sim.nodes.filter(({ state }) => state === 'up').map(({ index }) => index)
  }

  /** Returns those of the given nodes that may write. */
  writers(nodes: readonly number[] = this.live): number[] {
    return nodes.filter((node) => this.guards[node]?.mayWrite)
  }
}
