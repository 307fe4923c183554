import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { Healing } from './healing.ts'
import type { DataState, Row } from './messages.ts'

function row(life: number, data?: DataState): Row {
  return { life, peer: life as PeerId, beat: 1, ended: [], agreed: 1, highest: 1, votes: [], links: [], data }
}

describe('a healing', () => {
  it('goes from the members over the data to the digests, and reports each', () => {
    const healing = new Healing(1000)
    healing.welcome([{ peer: 2 as PeerId, missedMs: 70 }], 1000)
    const behind = [row(1, { unrepaired: 0, digest: 8 }), row(2, { unrepaired: 3, digest: 5 })]
    expect(healing.step(behind, [1], 2000)).toEqual([{ phase: 'membership', done: 1, total: 2 }])
    expect(healing.step(behind, [1], 3000)).toEqual([])
    expect(healing.step(behind, [1, 2], 4000)).toEqual([
      { phase: 'membership', done: 2, total: 2 },
      { phase: 'data', done: 1, total: 2 },
    ])
    const repaired = [behind[0] as Row, row(2, { unrepaired: 0, digest: 7 })]
    expect(healing.step(repaired, [1, 2], 6000).at(-1)).toEqual({ phase: 'verification', done: 1, total: 2 })
    expect(healing.isComplete).toBe(false)
    healing.step([behind[0] as Row, row(2, { unrepaired: 0, digest: 8 })], [1, 2], 7500)
    expect(healing.report()).toEqual({
      returned: [2],
      missedMs: 70,
      phases: [
        { phase: 'membership', done: 2, total: 2, ms: 3000 },
        { phase: 'data', done: 2, total: 2, ms: 2000 },
        { phase: 'verification', done: 2, total: 2, ms: 1500 },
      ],
      isComplete: true,
    })
  })

  it('has the first phase only where nobody tells of data', () => {
    const healing = new Healing(0)
    healing.welcome([{ peer: 2 as PeerId, missedMs: 5 }], 0)
    healing.step([row(1), row(2)], [1, 2], 10)
    expect(healing.report()).toMatchObject({ phases: [{ phase: 'membership', ms: 10 }], isComplete: true })
  })

  it('begins again when others come back as well', () => {
    const healing = new Healing(0)
    healing.welcome([{ peer: 2 as PeerId, missedMs: 5 }], 0)
    healing.step([row(1), row(2)], [1, 2], 10)
    healing.welcome([{ peer: 3 as PeerId, missedMs: 9 }], 20)
    expect(healing.isComplete).toBe(false)
    expect(healing.report()).toMatchObject({ returned: [2, 3], missedMs: 9, phases: [] })
  })
})
