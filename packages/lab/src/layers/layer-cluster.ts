import type { Env, Layer, Message, Protocol } from 'hearsay/core'
import { isEnvelope, type LayerFactory, type SimOptions, Simulation, simWire, Stack, type Wire } from 'hearsay/unstable'

/** Options for {@link createSimulation}. */
export interface LayerSimOptions extends Omit<SimOptions, 'sizeOf' | 'wire'> {
  /** The number of nodes. Their peer ids are their indexes. */
  readonly nodes: number
  /**
   * Counts messages and packets at the size that they would have on a real network. `'compressed'` also compresses
   * push/pull streams, but is slow. By default, every message counts as 50 bytes.
   */
  readonly sizes?: 'real' | 'compressed'
  /** Returns the size of a message in bytes. Overrides `sizes`. */
  sizeOf?(this: void, message: Message, protocol: Protocol): number
  /** Whether every message is encoded and decoded. If true, messages also have their real sizes. Default: false. */
  readonly encodes?: boolean
  /** Wraps the codec, for example to corrupt a message. It applies only if `encodes` is set. */
  readonly wrapWire?: (wire: Wire) => Wire
}

/** Options for {@link LayerCluster}. */
export interface LayerClusterOptions extends LayerSimOptions {
  /** Inserts a layer between each node's stack and the simulator. Such a layer can block the node, for example. */
  readonly wrap?: (env: Env, createStack: LayerFactory) => Layer
}

/** Mounts the layers of a node that starts or restarts. Returns the layers that the experiment needs. */
export type MountLayers<L> = (stack: Stack, env: Env, sim: Simulation) => L

/**
 * A simulated cluster whose nodes consist of protocol layers only. It scales to 10^5 nodes, and can run protocols that
 * no plugin offers. To simulate the nodes that applications run, use `virtualNetwork()` from `hearsay/testing`.
 */
export class LayerCluster<L> {
  readonly sim: Simulation
  /** For each node, the result of its most recent `mount` call. */
  readonly layers: L[] = []
  /** Creates a node's stack. Pass it to `restart()` and `applySchedule()`. */
  readonly createLayer: LayerFactory
  readonly #nodes: number

  constructor({ wrap, ...options }: LayerClusterOptions, mount: MountLayers<L>) {
    this.sim = createSimulation(options)
    this.#nodes = options.nodes
    const create = (env: Env): Stack => {
      const stack = createStack(env)
      this.layers[env.self] = mount(stack, env, this.sim)
      return stack
    }
    this.createLayer = wrap === undefined ? create : (env) => wrap(env, create)
  }

  /** The indexes of the nodes that are up. */
  get live(): number[] {
    return this.sim.nodes.filter(({ state }) => state === 'up').map(({ index }) => index)
  }

  /**
   * Starts all nodes. Add event listeners first.
   *
   * @param startsAt - Returns a node's start time in virtual milliseconds. Default: now.
   */
  start(startsAt?: (node: number) => number): this {
    for (let i = 0; i < this.#nodes; i++) this.sim.addNode(this.createLayer, startsAt?.(i))
    return this
  }
}

/** Creates a simulation without nodes. Use it for processes that create their own protocol stack or need none. */
export function createSimulation(options: LayerSimOptions): Simulation {
  const { nodes, sizes, sizeOf: ownSizeOf, encodes = false, wrapWire = (wire) => wire, ...simOptions } = options
  const real = sizes !== undefined || encodes ? simWire(nodes, sizes === 'compressed') : undefined
  const sizeOf = (message: Message): number =>
    (isEnvelope(message) ? ownSizeOf?.(message.message, message.protocol) : undefined) ??
    real?.sizeOf(message) ??
    NOMINAL_BYTES
  return new Simulation({
    ...(real && { sizeOf: real.sizeOf, packetBudget: real.packetBudget }),
    ...(real && encodes && { wire: wrapWire(real.wire) }),
    ...(ownSizeOf && { sizeOf }),
    ...simOptions,
  })
}

/** Creates an empty stack, for a process that is not part of a {@link LayerCluster}. */
export function createStack(env: Env): Stack {
  return new Stack(env)
}

/** The simulator's default message size. */
const NOMINAL_BYTES = 50
