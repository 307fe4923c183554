import { describe, expect, it } from 'vitest'
import { assertFits } from './memory.ts'

const GIB = 2 ** 30
const ROOM = { heap: 4 * GIB, machine: 16 * GIB }

describe('the memory of a scenario', () => {
  it('is enough for just as many nodes as a refusal names', () => {
    expect(() => assertFits(1796, 's.yaml: nodes', ROOM)).toThrow(
      /^s\.yaml: nodes: 1796 nodes need .* 1795 nodes would fit/,
    )
    expect(() => assertFits(1795, 'nodes', ROOM)).not.toThrow()
  })

  it('can be had by a larger heap only if the machine has it', () => {
    expect(() => assertFits(3000, 'nodes', ROOM)).toThrow('--max-old-space-size=11258')
    expect(() => assertFits(5000, 'nodes', ROOM)).toThrow('a larger machine')
    expect(() => assertFits(1500, 'nodes', { ...ROOM, machine: GIB })).toThrow('there are 1024')
  })
})
