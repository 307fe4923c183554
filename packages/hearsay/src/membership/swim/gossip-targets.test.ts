import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import type { SwimContext } from './context.ts'
import { GossipTargets } from './gossip-targets.ts'
import { MemberTable } from './member-table.ts'
import type { Row } from './members.ts'

/** Creates a target selector over a table of placeholder members. */
function createTargets(members: number, isEligible: (row: Row) => boolean): GossipTargets {
  const rng = new Rng(7)
  const random = (): number => rng.next()
  const table = new MemberTable()
  for (let i = 0; i < members; i++) table.add(`n${i}`, i as PeerId, random)
  return new GossipTargets({ table, random } as unknown as SwimContext, isEligible)
}

describe('GossipTargets', () => {
  it('selects every member of a small cluster before repeating one', () => {
    const targets = createTargets(12, () => true)
    for (let i = 0; i < 20; i++) {
      const selected = [0, 1, 2, 3].flatMap(() => targets.next(3))
      expect([...selected].sort((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
    }
  })

  it('selects distinct members within a round', () => {
    const targets = createTargets(5, () => true)
    for (let i = 0; i < 50; i++) {
      const selected = targets.next(3)
      expect(new Set(selected).size).toBe(3)
    }
  })

  it('covers all members in any window of rounds', () => {
    const targets = createTargets(8, () => true)
    const selected = Array.from({ length: 40 }, () => targets.next(2))
    for (let i = 0; i + 4 <= selected.length; i++) expect(new Set(selected.slice(i, i + 4).flat()).size).toBe(8)
  })

  it('reevaluates eligibility each round', () => {
    const selected = new Set([1, 4])
    const targets = createTargets(6, (row) => selected.has(row))
    expect(targets.next(3).sort((a, b) => a - b)).toEqual([1, 4])
    selected.delete(4)
    selected.add(5)
    expect(targets.next(3).sort((a, b) => a - b)).toEqual([1, 5])
    selected.clear()
    expect(targets.next(3)).toEqual([])
  })

  it('selects random members of a large cluster', () => {
    const targets = createTargets(200, (row) => row % 2 === 0)
    const rounds = Array.from({ length: 100 }, () => targets.next(3))
    expect(rounds.every((rows) => new Set(rows).size === 3 && rows.every((row) => row % 2 === 0))).toBe(true)
    expect(new Set(rounds.flat()).size).toBeGreaterThan(80)
  })
})
