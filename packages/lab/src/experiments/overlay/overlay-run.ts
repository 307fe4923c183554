import { randomInt, shuffle } from 'hearsay-common'
import type { DeliveredEvent, Dissemination, LayerEvent, PeerId, PeerSampler } from 'hearsay/core'
import type { ConnectionEvent, LayerFactory, Simulation } from 'hearsay/unstable'
import { LayerCluster, type MountLayers } from '../../layers/layer-cluster.ts'
import type { Links } from './graph.ts'

/** The layers of one node: an overlay, and a broadcast protocol on top of it. */
export interface OverlayNode {
  readonly overlay: PeerSampler & { join(contact: PeerId): void }
  readonly gossip: Dissemination
}

/** The spread of one message. */
export interface Delivery {
  /** The number of nodes reached, including the sender. */
  reached: number
  /** The largest hop count of any delivery. */
  lastHop: number
}

/** The one-way latency in milliseconds. It is constant, so that elapsed time is proportional to the hop count. */
const HOP_MS = 1
/** The interval between joins, in milliseconds. Long enough for a random walk to finish. */
const JOIN_MS = 25

/** A simulated overlay that runs the production layers, and supports joins, crashes and broadcasts. */
export class OverlayRun<N extends OverlayNode> {
  readonly sim: Simulation
  readonly nodes: readonly N[]
  readonly #createLayer: LayerFactory
  readonly #random: () => number
  readonly #deliveries = new Map<number, Delivery>()
  #live: number[] = []

  /** @param mount - Mounts a node's layers. Each node's address is its index. */
  constructor(seed: number, mount: MountLayers<N>) {
    const cluster = new LayerCluster({ seed, nodes: 0, network: { latency: HOP_MS }, trace: 'off' }, mount)
    this.sim = cluster.sim
    this.nodes = cluster.layers
    this.#createLayer = cluster.createLayer
    this.#random = () => this.sim.workload.next()
    this.sim.onEvent((_, event) => this.#onEvent(event))
  }

  /** The indexes of the nodes that have not crashed. */
  get live(): readonly number[] {
    return this.#live
  }

  /** The neighbors of each live node. A neighbor may be dead. */
  get links(): Links {
    return new Map(this.#live.map((node) => [node, (this.nodes[node] as N).overlay.neighbors]))
  }

  /** Adds nodes one at a time. Each joins through a random existing node. */
  grow(count: number): void {
    for (let i = 0; i < count; i++) {
      const contact = this.#live.length === 0 ? undefined : this.randomLive()
      this.add()
      if (contact !== undefined) this.nodes.at(-1)?.overlay.join(contact as PeerId)
      this.sim.run(JOIN_MS)
    }
  }

  /** Adds one node without joining it to the overlay. */
  add(): void {
    this.#live.push(this.nodes.length)
    this.sim.addNode(this.#createLayer)
  }

  /** Crashes `count` random live nodes at once. */
  crash(count: number): void {
    const order = [...this.#live]
    shuffle(order, this.#random)
    for (const node of order.slice(0, count)) this.sim.nodes[node]?.crash()
    this.#live = order.slice(count).sort((a, b) => a - b)
  }

  /**
   * Notifies every live node that its connections to crashed neighbors have closed. In the papers, nodes keep a
   * connection open to each neighbor, and a crash closes it.
   */
  breakLinks(): void {
    const isLive = new Set(this.#live)
    for (const node of this.#live) {
      const dead = (this.nodes[node] as N).overlay.neighbors.filter((peer) => !isLive.has(peer))
      for (const peer of dead) this.#notify(node, { type: 'connection', peer, isOpen: false })
    }
  }

  #notify(node: number, event: ConnectionEvent): void {
    this.sim.nodes[node]?.layer.onEvent(event)
  }

  randomLive(): number {
    return this.#live[randomInt(this.#random, this.#live.length)] as number
  }

  /**
   * Broadcasts a message and advances the simulation by `ms`.
   *
   * @param from - The sender. Default: a random live node.
   * @returns The message's spread so far. The object is updated as the simulation continues.
   */
  broadcast(ms: number, from: number = this.randomLive()): Delivery {
    const delivery: Delivery = { reached: 0, lastHop: 0 }
    this.#starting = delivery
    const id = (this.nodes[from] as N).gossip.broadcast(PAYLOAD) // delivers locally before it returns the id
    this.#starting = undefined
    this.#deliveries.set(id, delivery)
    this.sim.run(ms)
    if (this.#deliveries.size > MAX_TRACKED) this.#deliveries.delete(this.#deliveries.keys().next().value as number)
    return delivery
  }

  /** Returns the percentage of live nodes that a message has reached. */
  reliability({ reached }: Delivery): number {
    return (100 * reached) / this.#live.length
  }

  /**
   * The delivery statistics of the broadcast that is starting. They cannot be stored in `#deliveries` yet, because the
   * gossip layer delivers the message locally before it returns the message id.
   */
  #starting: Delivery | undefined

  #onEvent(event: LayerEvent): void {
    if (event.type !== 'delivered') return
    const { id, hops } = event as DeliveredEvent
    const delivery = this.#deliveries.get(id) ?? this.#starting
    if (delivery === undefined) return
    delivery.reached++
    if (hops > delivery.lastHop) delivery.lastHop = hops
  }
}

const PAYLOAD = Uint8Array.of(1)
/** How many of the latest messages to track. Older messages have finished spreading. */
const MAX_TRACKED = 64
