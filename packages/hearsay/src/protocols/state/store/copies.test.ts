import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { Copies } from './copies.ts'
import type { Change } from './records.ts'

const [one, two] = [1, 2] as unknown as [PeerId, PeerId]

function change(key: string): Change {
  return { key, before: undefined, after: undefined }
}

describe('waiting for copies', () => {
  it('ends when so many peers lack none of what was written', () => {
    const copies = new Copies()
    let isDone = false
    copies.wait(['a', 'b'], 2, () => {
      isDone = true
    })
    copies.compared(one, copies.begin(), new Set(['b']))
    copies.compared(one, copies.begin(), new Set(['c']))
    copies.compared(one, copies.begin(), new Set())
    expect([isDone, copies.isAwaited]).toEqual([false, true])
    copies.compared(two, copies.begin(), new Set())
    expect([isDone, copies.isAwaited]).toEqual([true, false])
  })

  it('ends as soon as those have it whom the news of it asked', () => {
    const copies = new Copies()
    const done: string[] = []
    for (const key of ['a', 'b']) copies.wait([key], 2, () => done.push(key))
    expect(copies.ask([change('b'), change('c')], 7)).toEqual({ turn: 7, others: 2 })
    expect(copies.ask([change('a')], 8)).toEqual({ turn: 0, others: 0 }) // its news are out
    for (const peer of [one, one, two]) copies.kept(peer, 7)
    copies.kept(one, 0)
    copies.kept(two, 0)
    expect([done, copies.isAwaited]).toEqual([['b'], true])
  })

  it('heeds no comparison that began before the write', () => {
    const copies = new Copies()
    const before = copies.begin()
    const end = copies.wait(['a'], 1, () => expect.unreachable())
    copies.compared(one, before, new Set())
    end()
    copies.compared(one, copies.begin(), new Set())
    expect(copies.isAwaited).toBe(false)
  })
})
