import type { Env } from '../../packages/hearsay/src/core/env.ts'
import type { Event } from '../../packages/hearsay/src/core/event.ts'
import { everybodyElse } from '../../packages/lab/src/experiments/cluster/everybody-else.ts'
import {
  type DataState,
  type PartitionGuardEvent,
  PartitionGuard,
  type PartitionOptions,
} from '../../packages/hearsay/src/protocols/guard/index.ts'
import { type NetworkOptions, Simulation } from '../../packages/hearsay/src/sim/index.ts'

/** A cluster of guards. */
export interface GuardedOptions {
  readonly seed: number
  readonly nodes: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<PartitionOptions>
  readonly data?: (node: number) => DataState
}

/** Partition guards in virtual time, with nothing below them. */
export class GuardedCluster {
  readonly sim: Simulation
  readonly guards: PartitionGuard[] = []
  /** What each node has told, oldest first. */
  readonly told: PartitionGuardEvent[][] = []
  readonly #options: GuardedOptions

  constructor(options: GuardedOptions) {
    this.#options = options
    const { seed, nodes, network } = options
    this.sim = new Simulation({ seed, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 50 }, ...network } })
    this.sim.onEvent(({ index }, event: Event) => (this.told[index] ??= []).push(event as PartitionGuardEvent))
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.make)
  }

  /** Starts a node, for the first time or again. */
  readonly make = (env: Env): PartitionGuard => {
    const { nodes, settings, data } = this.#options
    const options = { expected: nodes, policy: 'read-only-minority' as const, ...settings }
    const guard = new PartitionGuard(env, everybodyElse(this.sim, env), options, data && (() => data(env.self)))
    this.guards[env.self] = guard
    return guard
  }

  /** Nodes that run. */
  get live(): number[] {
    return this.sim.nodes.filter(({ state }) => state === 'up').map(({ index }) => index)
  }

  /** Of some nodes those that may write. */
  writers(nodes: readonly number[] = this.live): number[] {
    return nodes.filter((node) => this.guards[node]?.mayWrite)
  }
}
