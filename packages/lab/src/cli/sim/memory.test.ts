import { describe, expect, it } from 'vitest'
import { checkScenario } from '../../experiments/scenario/check-scenario.ts'
import { assertFits } from './memory.ts'

const GIB = 2 ** 30
const ROOM = { heap: 4 * GIB, machine: 16 * GIB }

function fitting(scenario: object, room = ROOM): () => void {
  return () => assertFits(checkScenario(scenario), 's.yaml: nodes', room)
}

describe('the memory of a scenario', () => {
  it('is enough for just as many nodes as a refusal names', () => {
    expect(fitting({ nodes: 1796 })).toThrow(/^s\.yaml: nodes: 1796 nodes need .* 1795 nodes would fit/)
    expect(fitting({ nodes: 1795 })).not.toThrow()
  })

  it('can be had by a larger heap only if the machine has it', () => {
    expect(fitting({ nodes: 3000 })).toThrow('--max-old-space-size=11258')
    expect(fitting({ nodes: 5000 })).toThrow('a larger machine')
    expect(fitting({ nodes: 1500 }, { ...ROOM, machine: GIB })).toThrow('there are 1024')
  })

  it('is little where tables are shared, which a refusal tells if it would help', () => {
    expect(fitting({ nodes: 5000 })).toThrow('or do with "stack: swim"')
    expect(fitting({ nodes: 100_000, stack: 'swim' })).not.toThrow()
    expect(fitting({ nodes: 5000, faults: [{ kind: 'loss', at: 1, probability: 1 }] })).toThrow(/machine$/)
  })

  it('of shared tables grows with time and with the members that faults strike, each counted once', () => {
    const large = { nodes: 100_000, stack: 'swim' }
    const crash = (count: number): object => ({ kind: 'crash', at: 1, nodes: [...Array(count).keys()] })
    expect(fitting({ ...large, faults: [crash(30), crash(30), { kind: 'heal', at: 2 }] })).not.toThrow()
    expect(fitting({ ...large, faults: [crash(60)] })).toThrow('nodes would fit')
    expect(fitting({ ...large, faults: [{ kind: 'latency', at: 1, latencyMs: 9, from: [1] }] })).toThrow('would fit')
    expect(fitting({ ...large, faults: [{ kind: 'cut', at: 1, from: [1], to: [2] }] })).not.toThrow()
    expect(fitting({ ...large, durationMs: 3_600_000 })).toThrow('nodes would fit')
  })
})
