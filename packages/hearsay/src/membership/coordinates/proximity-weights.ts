import type { PeerId } from '../../core/env.ts'
import type { Coordinates } from './coordinates.ts'

/** Round-trip times below this are treated as equal, since on a single machine the differences are noise. */
const MIN_RTT_MS = 0.5

/**
 * Returns `WeightedSampler` weights that are inversely proportional to the estimated round-trip time, so that nearby
 * members are preferred without configuring zones. A member without a coordinate has weight 0 and is reached through
 * the sampler's unweighted share.
 * @param nameOf - Returns the member name of a peer.
 */
export function proximityWeights(
  coordinates: Pick<Coordinates, 'rttMs'>,
  self: string,
  nameOf: (peer: PeerId) => string | undefined,
): (peer: PeerId) => number {
  return (peer) => {
    const rttMs = coordinates.rttMs(self, nameOf(peer) ?? '')
    return rttMs === undefined ? 0 : 1 / Math.max(rttMs, MIN_RTT_MS)
  }
}
