import { deriveSeed } from 'hearsay-common'
import { type CyclonNode, cyclonFactory, type HyParViewNode, hyParViewFactory } from '../overlay/overlay-nodes.ts'
import { OverlayRun } from '../overlay/overlay-run.ts'
import type { SettledOverlays } from './setup.ts'

/**
 * The protocols in the paper. CyclonAcked is a variant of Cyclon that acknowledges gossip and drops unreachable peers.
 */
export type Protocol = 'hyparview' | 'cyclon' | 'cyclon-acked'

/** Options for {@link restoreOverlay}. */
export interface RestoreOptions {
  readonly seed: number
  /** Whether shuffle cycles keep running while messages are sent. */
  readonly cycles: boolean
  /** The gossip fan-out. It applies only to Cyclon, because HyParView floods. Default: 4. */
  readonly fanout?: number
}

/** Creates a new simulation whose nodes start from the views of a settled overlay. */
export function restoreOverlay(
  protocol: Protocol,
  settled: SettledOverlays,
  plan: RestoreOptions,
): OverlayRun<HyParViewNode | CyclonNode> {
  const hasCycles = plan.cycles
  const seed = deriveSeed(plan.seed, plan.cycles ? 1 : 0)
  const { fanout = 4 } = plan
  const run =
    protocol === 'hyparview'
      ? new OverlayRun(seed, hyParViewFactory({ hasCycles, gossip: { channel: 'stream' }, views: settled.hyParView }))
      : new OverlayRun(
          seed,
          cyclonFactory({
            hasCycles,
            gossip: { channel: protocol === 'cyclon' ? 'datagram' : 'stream', fanout },
            views: settled.cyclon,
          }),
        )
  for (let i = 0; i < settled.cyclon.length; i++) run.add()
  return run
}

/** The time allowed for a message to spread, in milliseconds: about thirty hops over streams. */
export const MESSAGE_MS = 100
