import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import { Simulation } from '../../../../hearsay/src/sim/index.ts'
import { Star } from './star.ts'

const SIZE = 12

/** A simulated star whose leaves periodically send traffic to their hub. */
class StarCluster {
  readonly sim: Simulation
  readonly stars: Star[] = []

  constructor(seed: number) {
    this.sim = new Simulation({ seed, network: { latency: { kind: 'uniform', minMs: 50, maxMs: 150 } } })
    const peers = Array.from({ length: SIZE }, (_, i) => i as PeerId)
    for (const peer of peers) this.sim.addNode((env) => (this.stars[peer] = new Star(env, peers)))
    for (let at = 0; at < 60_000; at += 500) this.sim.at(at, () => this.#sendTraffic())
  }

  /** The hub of each node. */
  get hubs(): number[] {
    return this.stars.map(({ hub }) => hub)
  }

  /** Links that only one endpoint knows about. */
  get oneSided(): string[] {
    return this.stars.flatMap(({ neighbors }, a) =>
      neighbors.filter((b) => !this.stars[b]?.neighbors.includes(a as PeerId)).map((b) => `${a}-${b}`),
    )
  }

  #sendTraffic(): void {
    for (const [i, star] of this.stars.entries()) if (star.hub !== i) star.reportSent(star.hub)
  }
}

describe('a simulated star', () => {
  it.each([1, 2, 3])('has one hub on each side of a partition and one after it heals, seed %i', (seed) => {
    const cluster = new StarCluster(seed)
    cluster.sim.run(5000)
    expect(new Set(cluster.hubs)).toEqual(new Set([0]))
    const heal = cluster.sim.network.partition([0, 2, 4, 6, 8, 10], [1, 3, 5, 7, 9, 11])
    cluster.sim.run(10_000)
    expect(cluster.hubs).toEqual(Array.from({ length: SIZE }, (_, i) => i % 2))
    heal()
    cluster.sim.run(5000)
    expect(new Set(cluster.hubs)).toEqual(new Set([0]))
    cluster.sim.run(30_000)
    expect(cluster.oneSided).toEqual([])
  })

  it('replaces a dead hub with the next-ranked node', () => {
    const cluster = new StarCluster(1)
    cluster.sim.run(5000)
    cluster.sim.nodes[0]?.crash()
    cluster.sim.run(10_000)
    expect(cluster.hubs.slice(1)).toEqual(Array.from({ length: SIZE - 1 }, () => 1))
    expect([...(cluster.stars[1] as Star).neighbors].toSorted((a, b) => a - b)).toEqual([
      2, 3, 4, 5, 6, 7, 8, 9, 10, 11,
    ])
  })
})
