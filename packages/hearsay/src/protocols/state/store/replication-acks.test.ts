import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { ReplicationAcks } from './replication-acks.ts'
import type { Change } from './record-table.ts'

const [one, two] = [1, 2] as unknown as [PeerId, PeerId]

function change(key: string): Change {
  return { key, before: undefined, after: undefined }
}

describe('ReplicationAcks', () => {
  it('completes when comparisons show that enough peers have all written keys', () => {
    const acks = new ReplicationAcks()
    let isDone = false
    acks.wait(['a', 'b'], 2, () => {
      isDone = true
    })
    acks.compared(one, acks.begin(), new Set(['b']))
    acks.compared(one, acks.begin(), new Set(['c']))
    acks.compared(one, acks.begin(), new Set())
    expect([isDone, acks.isAwaited]).toEqual([false, true])
    acks.compared(two, acks.begin(), new Set())
    expect([isDone, acks.isAwaited]).toEqual([true, false])
  })

  it('completes as soon as enough peers acknowledge the push', () => {
    const acks = new ReplicationAcks()
    const done: string[] = []
    for (const key of ['a', 'b']) acks.wait([key], 2, () => done.push(key))
    expect(acks.requestAcks([change('b'), change('c')], 7)).toEqual({ requestId: 7, others: 2 })
    expect(acks.requestAcks([change('a')], 8)).toEqual({ requestId: 0, others: 0 }) // the push of "a" has already gone out
    for (const peer of [one, one, two]) acks.onAck(peer, 7)
    acks.onAck(one, 0)
    acks.onAck(two, 0)
    expect([done, acks.isAwaited]).toEqual([['b'], true])
  })

  it('ignores comparisons that started before the write', () => {
    const acks = new ReplicationAcks()
    const before = acks.begin()
    const end = acks.wait(['a'], 1, () => expect.unreachable())
    acks.compared(one, before, new Set())
    end()
    acks.compared(one, acks.begin(), new Set())
    expect(acks.isAwaited).toBe(false)
  })
})
