import { describe, expect, it } from 'vitest'
import { readScenario } from './read-scenario.ts'
import { ScenarioRun } from './scenario-run.ts'

/** Runs eight members whose datagrams suffer bit flips for one minute. */
function run(seed: number, more = ''): ScenarioRun {
  const scenario = readScenario(
    `
seed: ${seed}
nodes: 8
durationMs: 150000
faults:
  - { kind: corruption, at: 10000, durationMs: 60000, probability: 0.05${more} }
properties:
  - { eventually: agreement, afterMs: 71000, byMs: 150000 }
`,
    's.yaml',
  )
  const cluster = new ScenarioRun(scenario, 'hash')
  cluster.sim.run(scenario.durationMs)
  cluster.sim.finish()
  return cluster
}

describe('datagram corruption', () => {
  it('is survived: members reject some datagrams, accept the rest, and agree afterwards', () => {
    for (const seed of [1, 2, 3]) {
      const { datagramsCorrupted, datagramsLost } = run(seed).sim.counters // throws if the members do not agree
      expect(datagramsLost).toBeGreaterThan(0)
      expect(datagramsCorrupted).toBeGreaterThan(2 * datagramsLost)
    }
  })

  it('is deterministic', () => {
    expect(run(4).sim.traceHash).toBe(run(4).sim.traceHash)
  })

  it('can be limited to some links', () => {
    expect(run(1, ', from: [2], to: [3]').sim.counters.datagramsCorrupted).toBeLessThan(20)
  })
})
