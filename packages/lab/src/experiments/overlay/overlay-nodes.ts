import {
  type AgedPeer,
  Cyclon,
  CYCLON_TAGS,
  type CyclonOptions,
  EAGER_PUSH_TAGS,
  EagerPush,
  type EagerPushOptions,
  type Env,
  HyParView,
  HYPARVIEW_TAGS,
  type HyParViewOptions,
  type HyParViewViews,
  Stack,
} from 'hearsay/protocols'
import { withCycles } from './no-shuffle-env.ts'

/** The interval between shuffles (the papers' cycle), in milliseconds. Far longer than a message takes to spread. */
export const CYCLE_MS = 100_000

/** A HyParView node that floods. */
export interface HyParViewNode {
  readonly stack: Stack
  readonly overlay: HyParView
  readonly gossip: EagerPush
}

/** A Cyclon node that gossips. */
export interface CyclonNode {
  readonly stack: Stack
  readonly overlay: Cyclon
  readonly gossip: EagerPush
}

/** Options for creating the nodes of an overlay. `views` holds the initial view of each node, by index. */
interface NodePlan<O, V> {
  readonly overlay?: Partial<O>
  /** Whether shuffles run. If false, everything happens within one cycle. */
  readonly hasCycles: boolean
  readonly gossip?: Partial<EagerPushOptions>
  readonly views?: readonly V[]
}

/** Returns a factory for HyParView nodes, which flood to all neighbors. The paper does this over TCP. */
export function hyParViewFactory(plan: NodePlan<HyParViewOptions, HyParViewViews>): (env: Env) => HyParViewNode {
  return (env) => {
    const stack = new Stack(env)
    const views = plan.views?.[env.self]
    const overlay = stack.add(
      HYPARVIEW_TAGS,
      (own) => new HyParView(withCycles(own, plan.hasCycles), { ...CYCLE, ...plan.overlay }, undefined, views),
    )
    const gossip = stack.add(EAGER_PUSH_TAGS, (own) => new EagerPush(own, overlay, { ...GOSSIP, ...plan.gossip }))
    return { stack, overlay, gossip }
  }
}

/** Returns a factory for Cyclon nodes, which gossip to a subset of their view. */
export function cyclonFactory(plan: NodePlan<CyclonOptions, readonly AgedPeer[]>): (env: Env) => CyclonNode {
  return (env) => {
    const stack = new Stack(env)
    const view = plan.views?.[env.self]
    const overlay = stack.add(
      CYCLON_TAGS,
      (own) => new Cyclon(withCycles(own, plan.hasCycles), { ...CYCLE, ...plan.overlay }, undefined, view),
    )
    const gossip = stack.add(EAGER_PUSH_TAGS, (own) => new EagerPush(own, overlay, { ...GOSSIP, ...plan.gossip }))
    return { stack, overlay, gossip }
  }
}

const CYCLE = { shuffleIntervalMs: CYCLE_MS }
/** Message ids only need to be remembered while the message is spreading. */
const GOSSIP: Partial<EagerPushOptions> = { seenTtlMs: 1000 }

/** Returns a copy of a HyParView node's views. */
export function copyViews({ neighbors, passivePeers }: HyParViewViews): HyParViewViews {
  return { neighbors: [...neighbors], passivePeers: [...passivePeers] }
}
