import { describe, expect, it } from 'vitest'
import { Rng } from '../../../base/rng.ts'
import type { PeerId } from '../../../core/env.ts'
import { chooseTargets, type Contacts } from './choose-targets.ts'

const DRAWS = 20_000

function peers(from: number, to: number): PeerId[] {
  return Array.from({ length: to - from }, (_, i) => (from + i) as PeerId)
}

/** How often one of some peers is among the targets, as a share of all rounds. */
function shareOf(contacts: Contacts, some: readonly PeerId[]): number {
  const rng = new Rng(7)
  let hits = 0
  for (let i = 0; i < DRAWS; i++) {
    const targets = chooseTargets(contacts, () => rng.next())
    if (some.some((peer) => targets.has(peer))) hits++
  }
  return hits / DRAWS
}

describe('the targets of a round', () => {
  it('are one who lives, and one who does not as often as their share says', () => {
    const [live, unreachable] = [peers(0, 9), peers(9, 12)]
    const contacts = { live, unreachable, seeds: [] }
    expect(shareOf(contacts, live)).toBe(1)
    expect(shareOf(contacts, unreachable)).toBeCloseTo(0.3, 1)
  })

  it('are a seed as well, unless one was drawn already', () => {
    const [live, seeds] = [peers(0, 10), peers(0, 2)]
    // two tenths by the first draw, and of the rest again two tenths
    expect(shareOf({ live, unreachable: [], seeds }, seeds)).toBeCloseTo(0.36, 1)
  })

  it('are a seed for certain where nobody lives', () => {
    const seeds = peers(0, 2)
    expect(shareOf({ live: [], unreachable: [], seeds }, seeds)).toBe(1)
    expect(shareOf({ live: [], unreachable: [], seeds: [] }, seeds)).toBe(0)
  })
})
