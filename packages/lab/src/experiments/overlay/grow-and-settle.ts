import { yieldToEventLoop } from '../measure.ts'
import { CYCLE_MS } from './overlay-nodes.ts'
import type { OverlayNode, OverlayRun } from './overlay-run.ts'

/** The number of cycles for which an overlay settles before measurements (HyParView, section 5.1). */
const SETTLING_CYCLES = 50

/**
 * Grows an overlay to `nodes` nodes and lets it settle.
 *
 * @throws The signal's reason if it is aborted.
 */
export async function growAndSettle<N extends OverlayNode>(
  run: OverlayRun<N>,
  nodes: number,
  signal: AbortSignal,
): Promise<OverlayRun<N>> {
  for (let left = nodes; left > 0; left -= BATCH) {
    await yieldToEventLoop(signal)
    run.grow(Math.min(BATCH, left))
  }
  for (let cycle = 0; cycle < SETTLING_CYCLES; cycle++) {
    await yieldToEventLoop(signal)
    run.sim.run(CYCLE_MS)
  }
  return run
}

/** The number of joins between checks of the abort signal. */
const BATCH = 500
