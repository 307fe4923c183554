import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { Healing } from './healing.ts'
import type { DataState, InstanceRecord } from './messages.ts'

const NO_DATA: DataState = { round: 1, isConnected: true, replicas: 0, unrepaired: 0, unverified: 0 }

function record(instanceId: number, data: DataState = NO_DATA, hasMajority = true): InstanceRecord {
  return { instanceId, peer: instanceId as PeerId, beat: 1, isFormed: true, hasMajority, links: [], data }
}

function repair(unrepaired: number, unverified: number, round = 1): DataState {
  return { round, isConnected: true, replicas: 1, unrepaired, unverified }
}

describe('Healing', () => {
  it('does not count progress from an earlier repair round', () => {
    const progress = new Healing(0).step([record(1, repair(0, 0, 2)), record(2, repair(0, 0, 1))], 2, 10)
    expect(progress.at(-1)).toEqual({ phase: 'membership', done: 1, total: 2 })
  })

  it('reports the membership, data and verification phases in order', () => {
    const healing = new Healing(1000)
    healing.addReturned([{ instanceId: 2, peer: 2 as PeerId, missingMs: 70 }], 1000)
    const behind = [record(1, repair(0, 0)), record(2, repair(3, 3))]
    const inMinority = [record(1, repair(0, 0)), record(2, repair(3, 3), false)]
    expect(healing.step(inMinority, 1, 2000)).toEqual([{ phase: 'membership', done: 1, total: 2 }])
    expect(healing.step(inMinority, 1, 3000)).toEqual([])
    expect(healing.step(behind, 1, 4000)).toEqual([
      { phase: 'membership', done: 2, total: 2 },
      { phase: 'data', done: 1, total: 2 },
    ])
    const repaired = [behind[0] as InstanceRecord, record(2, repair(0, 1))]
    expect(healing.step(repaired, 1, 6000).at(-1)).toEqual({ phase: 'verification', done: 1, total: 2 })
    expect(healing.isComplete).toBe(false)
    healing.step([behind[0] as InstanceRecord, record(2, repair(0, 0))], 1, 7500)
    expect(healing.report()).toEqual({
      returned: [2],
      missingMs: 70,
      phases: [
        { phase: 'membership', done: 2, total: 2, ms: 3000 },
        { phase: 'data', done: 2, total: 2, ms: 2000 },
        { phase: 'verification', done: 2, total: 2, ms: 1500 },
      ],
      isComplete: true,
    })
  })

  it('completes the membership phase of nodes that are connected, if none has a majority', () => {
    const apart = record(2, { ...NO_DATA, isConnected: false }, false)
    const healing = new Healing(0)
    expect(healing.step([record(1, NO_DATA, false), apart], 1, 10)).toMatchObject([{ done: 1, total: 2 }])
    healing.step([record(1, NO_DATA, false), record(2, NO_DATA, false)], 1, 20)
    expect(healing.isComplete).toBe(true)
  })

  it('has only the membership phase if no node reports data', () => {
    const healing = new Healing(0)
    healing.addReturned([{ instanceId: 2, peer: 2 as PeerId, missingMs: 5 }], 0)
    healing.step([record(1), record(2)], 1, 10)
    expect(healing.report()).toMatchObject({ phases: [{ phase: 'membership', ms: 10 }], isComplete: true })
  })

  it('restarts when more members return', () => {
    const healing = new Healing(0)
    healing.addReturned([{ instanceId: 2, peer: 2 as PeerId, missingMs: 5 }], 0)
    healing.step([record(1), record(2)], 1, 10)
    healing.addReturned([{ instanceId: 3, peer: 3 as PeerId, missingMs: 9 }], 20)
    expect(healing.isComplete).toBe(false)
    expect(healing.report()).toMatchObject({ returned: [2, 3], missingMs: 9, phases: [] })
  })
})
