import { HyParView, HYPARVIEW_PROTOCOL, type HyParViewOptions, type HyParViewViews } from 'hearsay/unstable'
import type { MountLayers } from '../../layers/layer-cluster.ts'
import { Cyclon } from '../../protocols/cyclon/cyclon.ts'
import type { AgedPeer } from '../../protocols/cyclon/messages.ts'
import type { CyclonOptions } from '../../protocols/cyclon/options.ts'
import { CYCLON_PROTOCOL } from '../../protocols/cyclon/protocol.ts'
import { EagerPush } from '../../protocols/eager-push/eager-push.ts'
import type { EagerPushOptions } from '../../protocols/eager-push/options.ts'
import { EAGER_PUSH_PROTOCOL } from '../../protocols/eager-push/protocol.ts'
import { withCycles } from './no-shuffle-env.ts'

/**
 * The interval between shuffles, in milliseconds. The papers call this interval a cycle. Spreading a message takes far
 * less than one cycle.
 */
export const CYCLE_MS = 100_000

/** A HyParView node that floods. */
export interface HyParViewNode {
  readonly overlay: HyParView
  readonly gossip: EagerPush
}

/** A Cyclon node that gossips. */
export interface CyclonNode {
  readonly overlay: Cyclon
  readonly gossip: EagerPush
}

/** Options for creating the nodes of an overlay. `views` holds the initial view of each node, by index. */
interface NodePlan<O, V> {
  readonly overlay?: Partial<O>
  /** Whether the nodes shuffle their views periodically. */
  readonly hasCycles: boolean
  readonly gossip?: Partial<EagerPushOptions>
  readonly views?: readonly V[]
}

/** Returns a factory for HyParView nodes. Each node floods messages to all its neighbors. The paper floods over TCP. */
export function hyParViewFactory(plan: NodePlan<HyParViewOptions, HyParViewViews>): MountLayers<HyParViewNode> {
  return (stack, env) => {
    const views = plan.views?.[env.self]
    const overlay = stack.mount(
      HYPARVIEW_PROTOCOL,
      (own) => new HyParView(withCycles(own, plan.hasCycles), { ...CYCLE, ...plan.overlay }, undefined, views),
    )
    const gossip = stack.mount(EAGER_PUSH_PROTOCOL, (own) => new EagerPush(own, overlay, { ...GOSSIP, ...plan.gossip }))
    return { overlay, gossip }
  }
}

/** Returns a factory for Cyclon nodes. Each node gossips to some of the peers in its view. */
export function cyclonFactory(plan: NodePlan<CyclonOptions, readonly AgedPeer[]>): MountLayers<CyclonNode> {
  return (stack, env) => {
    const view = plan.views?.[env.self]
    const overlay = stack.mount(
      CYCLON_PROTOCOL,
      (own) => new Cyclon(withCycles(own, plan.hasCycles), { ...CYCLE, ...plan.overlay }, undefined, view),
    )
    const gossip = stack.mount(EAGER_PUSH_PROTOCOL, (own) => new EagerPush(own, overlay, { ...GOSSIP, ...plan.gossip }))
    return { overlay, gossip }
  }
}

const CYCLE = { shuffleIntervalMs: CYCLE_MS }
/** The gossip settings. The TTL is short, because a message id is needed only while the message is spreading. */
const GOSSIP: Partial<EagerPushOptions> = { seenTtlMs: 1000 }

/** Returns a copy of a HyParView node's views. */
export function copyViews({ neighbors, passivePeers }: HyParViewViews): HyParViewViews {
  return { neighbors: [...neighbors], passivePeers: [...passivePeers] }
}
