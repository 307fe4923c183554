import type { NodeOptions, SwimOptions } from 'hearsay'
import { deriveSeed } from 'hearsay-common'
import type { PeerId } from 'hearsay/core'
import {
  type AccrualOptions,
  coordinateCodec,
  Coordinates,
  type NetworkOptions,
  SERF_VERSIONS,
  type SerfEvent,
  type Simulation,
  swimOptions,
} from 'hearsay/unstable'
import { introduce } from '../../layers/introduce.ts'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { type MembershipLayers, mountMembership, nodeIndex, nodeName } from '../../layers/membership.ts'
import { NodeCluster, type SerfListener } from '../cluster/node-cluster.ts'

/** The settings of every node, as plain data that can be sent to a thread. */
export interface NodeSettings {
  /** Overrides of the LAN profile. */
  readonly swim?: Partial<SwimOptions>
  /** Enables heartbeats in addition to probes. Disabled by default. */
  readonly accrual?: Partial<AccrualOptions>
  /** The `broadcasts` option of `createNode()`. It is ignored if only the membership layers are simulated. */
  readonly broadcasts?: NodeOptions['broadcasts']
}

/** Options for creating {@link Processes}. */
export interface ProcessOptions extends NodeSettings {
  readonly seed: number
  /** The number of initial members. */
  readonly size: number
  /** The number of extra slots for members that join later. */
  readonly spare: number
  readonly network: NetworkOptions
}

/** Runs the members of a simulated cluster. A member's slot is the simulator's node index. */
export interface Processes {
  readonly sim: Simulation
  readonly layers: readonly MembershipLayers[]
  /** Starts the initial members, and resolves once they know each other and have no updates to gossip. */
  form(): Promise<void>
  /** Starts a member that knows no other members. `slot` is an existing node index, or the next unused index. */
  start(slot: number): void
  /** Makes one attempt to join through `contact`. */
  join(slot: number, contact: number): void
  /** Starts a graceful leave, at the end of which the process exits. */
  leave(slot: number): void
  sendEvent(slot: number, name: string, payload: Uint8Array): void
  /** Advances virtual time by `ms`, or until `isDone` returns true. */
  run(ms: number, isDone?: () => boolean): Promise<void>
}

/** How long a new cluster runs before it counts as idle. Overlay shuffles cause extra traffic at first. */
const REST_MS = 60_000

/** Runs nodes with the default setup in the virtual cluster. The nodes know each other from the start. */
export function defaultNodes(
  { seed, size, network, swim = {}, accrual, broadcasts = true }: ProcessOptions,
  onEvent: SerfListener,
): Processes {
  const settings = { swim, broadcasts, ...(accrual && { accrual }) }
  const cluster = new NodeCluster({ ...network, seed, trace: 'off' }, settings, onEvent)
  const { net, sim, layers } = cluster
  const starting: Promise<unknown>[] = []
  return {
    sim,
    layers,
    async form() {
      await cluster.preform(size)
      await net.advance(REST_MS)
    },
    start(slot) {
      starting[slot] = slot < sim.nodes.length ? net.restart(cluster.latest(slot), { join: [] }) : cluster.add([])
    },
    join(slot, contact) {
      const node = cluster.latest(slot)
      cluster.background(Promise.resolve(starting[slot]).then(() => node.join(nodeName(contact))))
    },
    leave: (slot) => cluster.background(cluster.latest(slot).leave()),
    sendEvent: (slot, name, payload) => void net.nodeAt(slot)?.sendEvent(name, payload),
    run: (ms, isDone) => net.advance(ms, isDone),
  }
}

/**
 * Runs only the membership layers: SWIM, Serf and network coordinates. The members know each other from the start.
 * Their metadata is as large as the metadata of a default node.
 */
export function membershipLayers(
  { seed, size, spare, network, accrual, swim }: ProcessOptions,
  onEvent: SerfListener,
): Processes {
  const setup = { swim: swimOptions('lan', swim), accrual, joining: 'manual' } as const
  const options = { seed, nodes: size + spare, network, trace: 'off', sizes: 'compressed' } as const
  const metadata = Array.from({ length: size + spare }, (_, slot) => metadataLikeDefault(deriveSeed(seed, slot)))
  const { sim, layers, createLayer } = new LayerCluster(options, (stack, _, clock) => {
    const membership = mountMembership(stack, { ...setup, wallClock: () => clock.now })
    membership.swim.setMeta(metadata[nodeIndex(membership.swim.node)] as Uint8Array)
    stack.add({}, (env) => new Coordinates(env, membership.swim, coordinateCodec))
    return membership
  })
  sim.onEvent((node, event) => {
    if (event.type === 'leave-done') sim.at(sim.now, () => node.crash())
    else onEvent(node.index, event as SerfEvent)
  })
  return {
    sim,
    layers,
    async form() {
      for (let slot = 0; slot < size; slot++) sim.addNode(createLayer)
      for (const membership of layers) introduce(membership.swim, size, SERF_VERSIONS, metadata)
    },
    start: (slot) => (sim.nodes[slot] ?? sim.addIdleNode()).restart(createLayer),
    join: (slot, contact) => layers[slot]?.serf.join(contact as PeerId),
    leave: (slot) => layers[slot]?.serf.leave(),
    sendEvent: (slot, name, payload) => void layers[slot]?.serf.sendEvent(name, payload, false),
    run: async (ms, isDone) => void (isDone === undefined ? sim.run(ms) : sim.runUntil(isDone, ms)),
  }
}

/**
 * The compressed size of a node's default metadata. The metadata compresses well, because it is almost identical on all
 * nodes.
 */
const METADATA_BYTES = 35
const INSTANCE_BYTES = 6

function metadataLikeDefault(seed: number): Uint8Array {
  return Uint8Array.from({ length: METADATA_BYTES }, (_, i) => (i < INSTANCE_BYTES ? deriveSeed(seed, i) & 255 : i))
}
