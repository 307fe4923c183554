import { describe, expect, it } from 'vitest'
import type { QuorumMessage } from './messages.ts'
import { CLUSTER_ID, NO_ROSTER } from './roster.ts'
import { isPlausible } from './validate.ts'

const WALL_MS = 1.8e12
const HUGE = 2 ** 53 - 2 ** 21
const id = CLUSTER_ID.second
const roster = { ...NO_ROSTER, id, number: 7, floor: 5, lostBelow: 5 }
const ballot = (number: number) => ({ number, digest: 1 })
const view = (promised: number, accepted: number) => ({ promised: ballot(promised), accepted: ballot(accepted) })

function accepts(changes: object, cluster: number = id, wallMs = WALL_MS): boolean {
  const state = {
    roster,
    promised: ballot(2),
    accepted: { ballot: ballot(2), roster },
    views: [view(9, 8)],
    machines: [],
    ...changes,
  }
  return isPlausible({ status: { cluster }, state } as unknown as QuorumMessage, wallMs)
}

describe('a quorum message', () => {
  it('is accepted during a founding, and after a takeover by any clock', () => {
    const floor = 2 ** 33 + 2 ** 52
    expect(accepts({})).toBe(true)
    expect(accepts({ roster: NO_ROSTER }, 0)).toBe(true)
    expect(accepts({ roster: { ...roster, number: floor, floor }, views: [view(floor + 1, 0)] }, id, 0)).toBe(true)
  })

  it.for<[string, object, number?]>([
    ['a cluster that no founding can produce', { roster: { ...roster, id: 1 }, accepted: undefined }, 1],
    ['a roster of no cluster', { roster: { ...roster, id: 0 } }, 0],
    ['the ledger of another cluster', {}, id + 1],
    ['a proposal of another cluster', { accepted: { ballot: ballot(2), roster: { ...roster, id: id + 1 } } }],
    ['a roster that none can follow', { roster: { ...roster, number: HUGE } }],
    ['a floor that no view can exceed', { roster: { ...roster, floor: HUGE } }],
    ['a loss of future views', { roster: { ...roster, lostBelow: 6 } }],
    ['a ballot that none can follow', { promised: ballot(HUGE) }],
    ['a proposal above its promise', { promised: ballot(1) }],
    ['a view that none can follow', { views: [view(HUGE, 8)] }],
    ['a machine that none can change', { machines: [{ version: HUGE, presence: 0 }] }],
    ['a view above its promise', { views: [view(9, 2 ** 48)] }],
  ])('is refused with %s', ([, changes, cluster]) => {
    expect(accepts(changes, cluster)).toBe(false)
  })

  it('is accepted without a status only if it has no ledger', () => {
    expect(isPlausible({} as QuorumMessage, WALL_MS)).toBe(true)
    expect(isPlausible({ state: { roster } } as QuorumMessage, WALL_MS)).toBe(false)
  })

  it('can supersede the highest accepted view a moment later', () => {
    const highest = 2 ** 52 + 2 ** 34 + 1000 * WALL_MS
    const at = (number: number, wallMs: number) => accepts({ views: [view(number, 0)] }, id, wallMs)
    expect([at(highest, WALL_MS), at(highest + 1, WALL_MS), at(highest + 1, WALL_MS + 1)]).toEqual([true, false, true])
  })
})
