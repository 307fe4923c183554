import { randomInt } from 'hearsay-common'
import type { Env, PeerId, PeerSampler } from 'hearsay/core'
import type { Simulation } from 'hearsay/unstable'

/** Returns a sampler that picks one peer uniformly from all other simulated nodes, including crashed ones. */
export function uniformPeerSampler(sim: Simulation, env: Env): PeerSampler {
  const pickPeer = (): PeerId => {
    const index = randomInt(() => env.random(), sim.nodes.length - 1)
    return (index < env.self ? index : index + 1) as PeerId
  }
  return {
    get neighbors() {
      return sim.nodes.map(({ peer }) => peer).filter((peer) => peer !== env.self)
    },
    sample: (count) => Array.from({ length: sim.nodes.length < 2 ? 0 : Math.min(1, count) }, pickPeer),
  }
}
