import { deriveSeed } from 'hearsay-common'
import {
  HyParView,
  HYPARVIEW_PROTOCOL,
  type HyParViewViews,
  Plumtree,
  PLUMTREE_PROTOCOL,
  type PlumtreeCounters,
  type PlumtreeOptions,
} from 'hearsay/unstable'
import type { RunContext } from '../experiment.ts'
import { growAndSettle } from '../overlay/grow-and-settle.ts'
import { withCycles } from '../overlay/no-shuffle-env.ts'
import { CYCLE_MS, hyParViewFactory, copyViews } from '../overlay/overlay-nodes.ts'
import { OverlayRun } from '../overlay/overlay-run.ts'

/** A node that runs Plumtree on HyParView. */
export interface PlumtreeNode {
  readonly overlay: HyParView
  readonly gossip: Plumtree
}

/** The views of each node in a settled overlay. */
export type SettledViews = readonly HyParViewViews[]

/**
 * Grows a HyParView overlay and lets it settle.
 *
 * @throws The signal's reason if it is aborted.
 */
export async function settleOverlay(nodes: number, { seed, signal }: RunContext): Promise<SettledViews> {
  const factory = hyParViewFactory({ hasCycles: true })
  const run = await growAndSettle(new OverlayRun(deriveSeed(seed, 1), factory), nodes, signal)
  return run.nodes.map(({ overlay }) => copyViews(overlay))
}

/** Options for {@link createPlumtreeRun}. */
export interface TreePlan {
  readonly seed: number
  readonly plumtree: Partial<PlumtreeOptions>
  /**
   * Whether the nodes shuffle their views periodically. Default: false, because shuffles have no effect on a node's
   * neighbors until a failure occurs.
   */
  readonly cycles?: boolean
}

/** Starts Plumtree on a settled overlay. Initially every link is part of the tree. */
export function createPlumtreeRun(
  views: SettledViews,
  { seed, plumtree, cycles = false }: TreePlan,
): OverlayRun<PlumtreeNode> {
  const shuffling = { shuffleIntervalMs: CYCLE_MS }
  const run = new OverlayRun<PlumtreeNode>(seed, (stack, env) => {
    const known = views[env.self]
    const overlay = stack.mount(
      HYPARVIEW_PROTOCOL,
      (own) => new HyParView(withCycles(own, cycles), shuffling, undefined, known),
    )
    const gossip = stack.mount(
      PLUMTREE_PROTOCOL,
      (own) => new Plumtree(own, overlay, { ...PAPER_SETTINGS, ...plumtree }),
    )
    return { overlay, gossip }
  })
  for (let i = 0; i < views.length; i++) run.add()
  return run
}

/**
 * The Plumtree settings that match the paper. Every duplicate message prunes a link at once. Announcements are not
 * batched. An unreachably high threshold disables the tree optimization.
 */
const PAPER_SETTINGS: Partial<PlumtreeOptions> = {
  settleMs: 0,
  announceDelayMs: 0,
  seenTtlMs: 5000,
  optimizationThreshold: 1000,
}

/**
 * The time allowed for a message to spread when nothing fails, in milliseconds. It is enough for more than 100 hops.
 */
export const MESSAGE_MS = 250
/** How long a message may take to spread if the tree must first be repaired through announcements, in milliseconds. */
export const REPAIR_MS = 5000

/** Returns the number of messages that all nodes have sent so far. */
export function traffic(run: OverlayRun<PlumtreeNode>): Readonly<Record<'payload' | 'control', number>> {
  const sum = (of: (counters: PlumtreeCounters) => number): number =>
    run.nodes.reduce((all, { gossip }) => all + of(gossip.counters), 0)
  return {
    payload: sum(({ payloads }) => payloads),
    control: sum(({ announcements, grafts, prunes }) => announcements + grafts + prunes),
  }
}
