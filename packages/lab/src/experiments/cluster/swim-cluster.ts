import type { SwimOptions } from 'hearsay'
import type { Env, Layer, MembershipEvent } from 'hearsay/core'
import type { MemberView } from 'hearsay/unstable'
import {
  type AccrualOptions,
  BARE_VERSIONS,
  type LayerFactory,
  type NetworkOptions,
  type SimNode,
  type Swim,
  swimOptions,
} from 'hearsay/unstable'
import { introduce } from '../../layers/introduce.ts'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { mountSwim } from '../../layers/membership.ts'
import type { Gate } from './gated-env.ts'
import { GatedProcess } from './gated-process.ts'

/** Options of a {@link SwimCluster}. */
export interface SwimClusterOptions {
  readonly seed: number
  readonly size: number
  /** The `swim` option of `createNode()`, with the same defaults. `pauseToleranceMs: 0` gives memberlist's rules. */
  readonly swim?: Partial<SwimOptions>
  /** If set, nodes use heartbeats in addition to probes. Default: probes only. */
  readonly accrual?: Partial<AccrualOptions>
  readonly network?: NetworkOptions
  /** Creates the gate that is used to block a node. By default, the gate is a {@link GatedProcess}. */
  readonly gate?: GateFactory
  /**
   * Returns each node's start time in virtual milliseconds. If set, nodes start with no known members and must join.
   */
  readonly startsAt?: (node: number) => number
  /** Inserts a wrapper between each node's protocol stack and its `Env`. */
  readonly wrap?: (env: Env, create: (env: Env) => Layer) => Layer
}

/** Creates a gate, which can block a node. The gate sits between the node's protocol stack and its `Env`. */
export type GateFactory = (env: Env, create: (env: Env) => Layer) => Gate & Layer

/** A listener for membership events. `node` is the index of the node that emitted the event. */
export type MembershipListener = (node: number, event: MembershipEvent) => void

/** A simulated cluster that runs the production SWIM layer. By default, all members know each other from the start. */
export class SwimCluster extends LayerCluster<Swim> {
  readonly #gates: Gate[] = []

  constructor({ seed, size, network = {}, accrual, startsAt, ...options }: SwimClusterOptions) {
    const { gate = createGatedProcess, wrap = (env, create) => create(env) } = options
    const setup = { swim: swimOptions('lan', options.swim), accrual, versions: BARE_VERSIONS }
    const gated = (env: Env, create: LayerFactory): Layer =>
      (this.#gates[env.self] = gate(env, (own) => wrap(own, create)))
    super({ seed, nodes: size, network, trace: 'off', sizes: 'real', wrap: gated }, (stack, _, sim) =>
      mountSwim(stack, { ...setup, wallClock: () => sim.now }),
    )
    this.start(startsAt)
    if (startsAt === undefined) for (const swim of this.layers) introduce(swim, size, BARE_VERSIONS)
  }

  get size(): number {
    return this.sim.nodes.length
  }

  swim(node: number): Swim {
    return this.layers[node] as Swim
  }

  gate(node: number): Gate {
    return this.#gates[node] as Gate
  }

  node(node: number): SimNode {
    return this.sim.nodes[node] as SimNode
  }

  /** Registers a listener for the membership events of all nodes. */
  onEvent(listener: MembershipListener): void {
    this.sim.onEvent((node, event) => listener(node.index, event as MembershipEvent))
  }

  /** The total number of datagrams, stream requests and stream responses sent. */
  get messages(): number {
    return this.sim.counters.datagramsSent + this.sim.counters.streamsOpened + this.sim.counters.streamsAnswered
  }
}

const createGatedProcess: GateFactory = (env, create) => new GatedProcess(env, create)

/** Returns a member's node index. */
export function indexOf(member: MemberView): number {
  return member.peer
}
