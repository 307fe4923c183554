import { describe, expect, it } from 'vitest'
import { swimOptions } from '../../packages/hearsay/src/protocols/membership/swim/options.ts'
import { sampleTunables, type Tunables, Simulation } from '../../packages/hearsay/src/sim/index.ts'
import { TUNABLES, networkTunables, simTunables, swimTunables } from './tunables.ts'
import { planOf, SETTLE_MS } from './plan.ts'
import { runSeed } from './run-seed.ts'

/** Seeds with default settings and small clusters. */
const SEEDS = Array.from({ length: 200 }, (_, i) => 2 * i + 1).filter((seed) => planOf(seed).nodes <= 10)

function hashOf(seed: number, tunables: Tunables): string {
  return runSeed(seed, { plan: { ...planOf(seed), tunables } }).traceHash
}

describe('swarm tunables', () => {
  it('are overridden for every other seed, as part of its plan', () => {
    expect(planOf(4).tunables).toEqual(sampleTunables(4, TUNABLES))
    expect(Object.keys(planOf(4).tunables).length).toBeGreaterThan(0)
    expect(planOf(5).tunables).toEqual({})
  })

  it('are valid in any combination', () => {
    for (let seed = 0; seed < 500; seed++) {
      const tunables = sampleTunables(seed, TUNABLES, 0.5)
      expect(() => swimOptions('lan', swimTunables(tunables))).not.toThrow()
      expect(() => new Simulation({ seed, network: networkTunables(tunables), ...simTunables(tunables) })).not.toThrow()
    }
  })

  it('each change the trace, for every value', () => {
    const usual = new Map(SEEDS.map((seed) => [seed, hashOf(seed, {})]))
    const idle = Object.entries(TUNABLES)
      .flatMap(([name, values]) => values.map((value) => ({ [name]: value })))
      .filter((tunables) => !SEEDS.some((seed) => hashOf(seed, tunables) !== usual.get(seed)))
    expect(idle).toEqual([])
  })

  it('are listed in the failure message', () => {
    const crash = { kind: 'crash', at: SETTLE_MS, nodes: [3] } as const
    const tunables = { 'swim.nacks': false, 'network.duplication': 1 }
    const plan = { ...planOf(1), nodes: 4, durationMs: 100, schedule: [crash], tunables }
    const { failure } = runSeed(1, { plan, healTimeoutMs: 0 })
    expect(failure).toMatch(/^.*\ntunables: swim\.nacks=false network\.duplication=1$/)
  })
})
