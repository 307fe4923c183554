import { HearsayError, type HearsayNode } from 'hearsay'
import type { BaseNode, Plugin } from 'hearsay/plugin-api'
import { store } from 'hearsay/plugins'
import {
  type VirtualNetwork,
  virtualNetwork,
  type VirtualNetworkOptions,
  type VirtualNodeOptions,
} from 'hearsay/testing'
import type { SerfEvent, Simulation } from 'hearsay/unstable'
import { type MembershipLayers, nodeName } from '../../layers/membership.ts'

/** A node of a {@link NodeCluster}. */
export type ClusterNode = HearsayNode<[ReturnType<typeof store>]>

/** The options that all nodes of a cluster share. */
export type SharedNodeOptions = Omit<VirtualNodeOptions, 'name' | 'join' | 'plugins'>

/** A listener for the Serf events of a {@link NodeCluster}. `index` identifies the node that emitted the event. */
export type SerfListener = (index: number, event: SerfEvent) => void

const SEED_COUNT = 3
const SERF_EVENTS = ['join', 'fail', 'user-event'] as const

/**
 * A virtual cluster of nodes that use the default options. The nodes are named `n0`, `n1` and so on. The cluster gives
 * read access to each node's membership layers.
 */
export class NodeCluster {
  readonly net: VirtualNetwork<ClusterNode>
  readonly sim: Simulation
  /** The layers of the latest process on each machine. */
  readonly layers: MembershipLayers[] = []
  readonly #options: SharedNodeOptions
  readonly #onSerfEvent: SerfListener | undefined
  /** The most recently started node on each machine, even if that node has closed. */
  readonly #nodes: BaseNode[] = []

  constructor(network: VirtualNetworkOptions, options: SharedNodeOptions = {}, onSerfEvent?: SerfListener) {
    this.net = virtualNetwork({ ...network, plugins: [store()] })
    this.sim = this.net.simulation
    this.#options = options
    this.#onSerfEvent = onSerfEvent
  }

  /** Starts `count` nodes without advancing time. Every node uses the first three nodes as its seeds. */
  async start(count: number): Promise<void> {
    const seeds = Array.from({ length: Math.min(count, SEED_COUNT) }, (_, i) => nodeName(i))
    for (let i = 0; i < count; i++) await this.add(seeds)
  }

  /** Starts the first `count` nodes as a ready-made cluster, in which all nodes already know each other. */
  async preform(count: number): Promise<void> {
    await this.net.createCluster(count, (index) => this.#optionsAt(index))
  }

  /** Starts a node on a new machine. */
  add(join: readonly string[]): Promise<ClusterNode> {
    return this.net.createNode({ ...this.#optionsAt(this.sim.nodes.length), join })
  }

  /** Returns the node that was most recently started on a machine. The node may have closed since. */
  latest(index: number): BaseNode {
    return this.#nodes[index] as BaseNode
  }

  /** Advances virtual time until `predicate` returns true or `timeoutMs` has passed, like `Simulation.runUntil()`. */
  async runUntil(predicate: () => boolean, timeoutMs: number, everyMs: number): Promise<boolean> {
    const deadline = this.sim.now + timeoutMs
    while (!predicate()) {
      if (this.sim.now >= deadline) return false
      await this.net.advance(Math.min(everyMs, Math.ceil(deadline - this.sim.now)))
    }
    return true
  }

  /**
   * Lets a task run in the background. If the task fails with any error other than `ERR_CLOSED`, the simulation ends.
   */
  background(task: Promise<unknown>): void {
    task.catch((error: unknown) => {
      if (error instanceof HearsayError && error.code === 'ERR_CLOSED') return
      this.sim.at(this.sim.now, () => {
        throw error
      })
    })
  }

  #optionsAt(index: number): VirtualNodeOptions<[Plugin]> {
    return { ...this.#options, name: nodeName(index), plugins: [this.#observer(index)] }
  }

  #observer(index: number): Plugin {
    return {
      name: 'lab-observer',
      isInternal: true,
      setup: ({ node, membership: { swim, serf } }) => {
        this.#nodes[index] = node
        this.layers[index] = { swim: swim.layer, serf: serf.layer } as MembershipLayers // experiments read their counters
        const listener = this.#onSerfEvent
        if (listener !== undefined) for (const type of SERF_EVENTS) serf.on(type, (event) => listener(index, event))
        return {}
      },
    }
  }
}
