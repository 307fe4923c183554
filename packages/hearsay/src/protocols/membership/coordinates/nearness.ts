import type { PeerId } from '../../../core/env.ts'
import type { Coordinates } from './coordinates.ts'

/** Members that are nearer than this, ms, are all as near: on one machine the rest is chance. */
const NEAREST_MS = 0.5

/**
 * Weights for a `WeightedSampler` by which near members are drawn rather than far ones: twice as far is half as often.
 * They follow the network by themselves, so that nobody has to say which zone a node is in. Who is not known yet has none;
 * the share of draws that passes over the weights finds it.
 * @param nameOf the member behind a peer
 */
export function nearness(
  coordinates: Pick<Coordinates, 'rttMs'>,
  self: string,
  nameOf: (peer: PeerId) => string | undefined,
): (peer: PeerId) => number {
  return (peer) => {
    const rttMs = coordinates.rttMs(self, nameOf(peer) ?? '')
    return rttMs === undefined ? 0 : 1 / Math.max(rttMs, NEAREST_MS)
  }
}
