import { planNode } from 'hearsay/internal'
import { virtualNetwork } from 'hearsay/testing'
import { describe, expect, it } from 'vitest'
import { sampleTunables, type Tunables } from '../../packages/hearsay/src/sim/index.ts'
import { networkTunables, nodeTunables, TUNABLES } from './tunables.ts'
import { type Plan, planOf, SETTLE_MS } from './plan.ts'
import { runSeed } from './run-seed.ts'

/** Seeds with default settings and small clusters. Seed 0 stands for `PLAN`, which shows the effect of most values. */
const SEEDS = [0, ...Array.from({ length: 200 }, (_, i) => 2 * i + 1).filter((seed) => planOf(seed).nodes <= 6)]
/** A short run in which members are suspected, refute, fail and return. */
const PLAN: Plan = {
  ...planOf(1),
  nodes: 5,
  durationMs: 12_000,
  loss: 0.1,
  schedule: [
    { kind: 'pause', at: SETTLE_MS, nodes: [1], durationMs: 3000 },
    { kind: 'crash', at: SETTLE_MS + 2000, nodes: [4] },
    { kind: 'partition', at: SETTLE_MS + 3000, groups: [[0, 1, 2], [3]], durationMs: 9000 },
  ],
}

async function hashOf(seed: number, tunables: Tunables): Promise<string> {
  return (await runSeed(seed, { plan: { ...(seed === 0 ? PLAN : planOf(seed)), tunables } })).traceHash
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
      expect(() => planNode(nodeTunables(tunables), 'n0')).not.toThrow()
      expect(() => virtualNetwork({ seed, ...networkTunables(tunables) })).not.toThrow()
    }
  })

  it('each change the trace, for every value', async () => {
    const usual = new Map<number, string>()
    const hasEffect = async (tunables: Tunables): Promise<boolean> => {
      for (const seed of SEEDS) {
        if (!usual.has(seed)) usual.set(seed, await hashOf(seed, {}))
        if ((await hashOf(seed, tunables)) !== usual.get(seed)) return true
      }
      return false
    }
    const idle: Tunables[] = []
    for (const [name, values] of Object.entries(TUNABLES)) {
      for (const value of values) if (!(await hasEffect({ [name]: value }))) idle.push({ [name]: value })
    }
    expect(idle).toEqual([])
  })

  it('are listed in the failure message', async () => {
    const crash = { kind: 'crash', at: SETTLE_MS, nodes: [3] } as const
    const tunables = { 'swim.nacks': false, 'network.duplication': 1 }
    const plan = { ...planOf(1), nodes: 4, durationMs: 100, schedule: [crash], tunables }
    const { failure } = await runSeed(1, { plan, healTimeoutMs: 0 })
    expect(failure).toMatch(/^.*\ntunables: swim\.nacks=false network\.duplication=1$/)
  })
})
