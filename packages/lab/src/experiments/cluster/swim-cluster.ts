import type { AccrualOptions, SwimOptions } from 'hearsay'
import { simWire } from 'hearsay/internal'
import {
  accrualOptions,
  addAccrual,
  BARE_VERSIONS,
  type Env,
  type Layer,
  type MembershipEvent,
  type MemberView,
  nodeName,
  Stack,
  Swim,
  SWIM_TAGS,
  swimOptions,
  withFeatures,
} from 'hearsay/protocols'
import { type NetworkOptions, type SimNode, Simulation } from 'hearsay/sim'
import type { Gate } from './gate.ts'
import { GatedProcess } from './gated-process.ts'
import { introduce } from './introduce.ts'

/** Options of a {@link SwimCluster}. */
export interface SwimClusterOptions {
  readonly seed: number
  readonly size: number
  /** Overrides of memberlist's LAN profile. */
  readonly swim?: Partial<SwimOptions>
  /** Enables heartbeats in addition to probes. Disabled by default. */
  readonly accrual?: Partial<AccrualOptions>
  readonly network?: NetworkOptions
  /** Creates the gate that can block each node. Defaults to a {@link GatedProcess}. */
  readonly gate?: GateFactory
  /**
   * Returns each node's start time in virtual milliseconds. If set, nodes start with no known members and must join.
   */
  readonly startsAt?: (node: number) => number
  /** Wraps each node's stack, between the stack and its `Env`. */
  readonly wrap?: (env: Env, create: (env: Env) => Layer) => Layer
}

/** Creates a gate between a node's stack and its `Env`. */
export type GateFactory = (env: Env, create: (env: Env) => Layer) => Gate & Layer

/** Receives a membership event and the index of the node that emitted it. */
export type MembershipListener = (node: number, event: MembershipEvent) => void

/** A simulated cluster that runs the production SWIM layer. By default, all members know each other from the start. */
export class SwimCluster {
  readonly sim: Simulation
  readonly #options: SwimClusterOptions
  readonly #swims: Swim[] = []
  readonly #gates: Gate[] = []
  readonly #versions: readonly number[]

  constructor(options: SwimClusterOptions) {
    this.#options = options
    this.#versions = options.accrual === undefined ? BARE_VERSIONS : withFeatures(BARE_VERSIONS, ['heartbeats'])
    const { seed, size, network } = options
    const { sizeOf, packetBudget } = simWire(size)
    this.sim = new Simulation({ seed, trace: 'off', sizeOf, packetBudget, ...(network && { network }) })
    for (let i = 0; i < size; i++) this.#addNode(i)
    if (options.startsAt === undefined) for (const swim of this.#swims) introduce(swim, size, this.#versions)
  }

  get size(): number {
    return this.#options.size
  }

  swim(node: number): Swim {
    return this.#swims[node] as Swim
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

  #addNode(node: number): void {
    const { startsAt, swim = {}, gate = createGatedProcess, wrap = (env, create) => create(env) } = this.#options
    const options = swimOptions('lan', swim)
    this.sim.addNode((env) => {
      const create = (own: Env): Layer => wrap(own, (inner) => this.#stack(inner, options))
      const process = gate(env, create)
      this.#gates[node] = process
      return process
    }, startsAt?.(node))
  }

  #stack(env: Env, options: SwimOptions): Layer {
    const stack = new Stack(env)
    const identity = { node: nodeName(env.self), versions: this.#versions }
    const swim = stack.add(SWIM_TAGS, (own) => new Swim(own, options, identity))
    this.#swims[env.self] = swim
    const { accrual } = this.#options
    if (accrual !== undefined) addAccrual(stack, swim, accrualOptions(accrual))
    return stack
  }
}

const createGatedProcess: GateFactory = (env, create) => new GatedProcess(env, create)

/** Returns a member's node index. */
export function indexOf(member: MemberView): number {
  return member.peer
}
