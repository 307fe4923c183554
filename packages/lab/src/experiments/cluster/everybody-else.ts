import { below } from '../../../../hearsay/src/base/rng.ts'
import type { Env, PeerId } from '../../../../hearsay/src/core/env.ts'
import type { PeerSampler } from '../../../../hearsay/src/core/ports.ts'
import type { Simulation } from '../../../../hearsay/src/sim/index.ts'

/** Draws from all other nodes of a simulation, the dead included: nobody has told of them. */
export function everybodyElse(sim: Simulation, env: Env): PeerSampler {
  const draw = (): PeerId => {
    const drawn = below(() => env.random(), sim.nodes.length - 1)
    return (drawn < env.self ? drawn : drawn + 1) as PeerId
  }
  return {
    get neighbours() {
      return sim.nodes.map(({ peer }) => peer).filter((peer) => peer !== env.self)
    },
    sample: (count) => Array.from({ length: sim.nodes.length < 2 ? 0 : Math.min(1, count) }, draw),
  }
}
