import type { AccrualOptions, SwimOptions } from 'hearsay'
import { nodeName, nodeStack, type NodeStack, type PeerId, type SeedJoinOptions, swimOptions } from 'hearsay/protocols'
import type { LayerFactory } from 'hearsay/sim'
import { heartbeatDetector } from './heartbeat-detector.ts'

export { nodeName, type NodeStack as SimStack }

/**
 * The first three nodes are the seeds. The retry delays, in milliseconds, approximate those of a real node: `alone`
 * applies until the node has joined, and `later` applies afterwards.
 */
const JOINING: SeedJoinOptions = {
  seeds: [0, 1, 2].map((peer) => peer as PeerId),
  alone: [1500, 2500],
  later: [22_500, 37_500],
}

/**
 * Returns a factory for the full production protocol stack, with the first three nodes as seeds.
 *
 * @param accrual - Enables heartbeats in addition to probes. Disabled by default.
 */
export function fullNodeFactory(overrides: Partial<SwimOptions> = {}, accrual?: Partial<AccrualOptions>): LayerFactory {
  const options = swimOptions('lan', overrides)
  const secondDetector = accrual && heartbeatDetector(accrual)
  return (env) => nodeStack(env, options, JOINING, secondDetector)
}
