import { deriveSeed } from 'hearsay-common'
import type { HyParViewViews } from 'hearsay/unstable'
import type { AgedPeer } from '../../protocols/cyclon/messages.ts'
import type { RunContext } from '../experiment.ts'
import { growAndSettle } from '../overlay/grow-and-settle.ts'
import { cyclonFactory, hyParViewFactory, copyViews } from '../overlay/overlay-nodes.ts'
import { OverlayRun } from '../overlay/overlay-run.ts'

/** The view of every node after both overlays have settled. All measurements start from this snapshot. */
export interface SettledOverlays {
  readonly hyParView: readonly HyParViewViews[]
  readonly cyclon: readonly (readonly AgedPeer[])[]
}

/**
 * Grows both overlays one node at a time and lets them settle.
 *
 * @throws The signal's reason if it is aborted.
 */
export async function settle(nodes: number, { seed, signal }: RunContext): Promise<SettledOverlays> {
  const shuffling = { hasCycles: true }
  const hyParView = await growAndSettle(new OverlayRun(deriveSeed(seed, 1), hyParViewFactory(shuffling)), nodes, signal)
  const cyclon = await growAndSettle(new OverlayRun(deriveSeed(seed, 2), cyclonFactory(shuffling)), nodes, signal)
  return {
    hyParView: hyParView.nodes.map(({ overlay }) => copyViews(overlay)),
    cyclon: cyclon.nodes.map(({ overlay }) => overlay.view),
  }
}
