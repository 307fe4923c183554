import { beforeAll, describe, expect, it } from 'vitest'
import { EndpointCluster } from '../../experiments/endpoint-gossip/endpoint-cluster.ts'
import { failuresOf, runStudy, type StudyRun } from '../run-study.ts'
import { quantile } from '../study.ts'
import { measureDetection } from './detection.ts'
import { study } from './study.ts'

const data = process.env['HEARSAY_DATA']

function value({ measurements }: StudyRun, name: string): number {
  return measurements[name]?.value ?? Number.NaN
}

describe('the study cassandra', () => {
  let run: StudyRun
  beforeAll(async () => {
    run = await runStudy(study, { size: 'small', data })
  })

  it('keeps its guarantees', () => {
    expect(failuresOf(run)).toEqual([])
  })

  it('finds lost writes at every level that needs no other region', () => {
    for (const level of ['one', 'local-quorum', 'local-all'])
      expect(value(run, `lost-${level}-writes`)).toBeGreaterThan(0)
  })

  it('makes an isolated region read-only after a delay, while the other regions keep writing', () => {
    expect(value(run, 'minority-accepted-writes')).toBeGreaterThan(0)
    expect(value(run, 'minority-refused-writes')).toBeGreaterThanOrEqual(10)
    expect(value(run, 'majority-refused-writes')).toBe(0)
  })

  it('convicts sooner with a lower phi, and loses more in a longer isolation', async () => {
    const other = await runStudy(study, { size: 'small', data, parameters: { phi: 4, isolatedRounds: 8 } })
    expect(value(other, 'region-phi-s')).toBeLessThan(value(run, 'region-phi-s'))
    expect(value(other, 'lost-one-writes')).toBeGreaterThan(value(run, 'lost-one-writes'))
  })

  it('convicts as soon with a few watched endpoints as with full tables', async () => {
    const nodes = 24
    const victims = 4
    const network = { latency: 1, jitterMs: 1 }
    const { sim } = new EndpointCluster({ seed: 1, nodes, seeds: 1, network })
    const full: number[] = []
    sim.run(60_000)
    sim.onEvent((_, { type }) => void (type === 'endpoint-down' && full.push(sim.now / 1000 - 60)))
    for (const victim of sim.nodes.slice(-victims)) victim.crash()
    sim.run(35_000)
    const setup = { seed: 1, nodes, network, checkpoint: async (): Promise<void> => {} }
    const watched = (await measureDetection(setup, 1000, 2 * victims)).byThreshold.at(-1)?.seconds ?? []
    expect([full.length, watched.length]).toEqual([80, 80])
    expect(Math.abs(quantile(watched, 0.5) / quantile(full, 0.5) - 1)).toBeLessThan(0.1)
  })
})
