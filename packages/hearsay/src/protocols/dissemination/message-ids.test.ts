import { describe, expect, it } from 'vitest'
import { Rng } from '../../base/rng.ts'
import { ArrivedMessages, phaseOf, MessageIds } from './message-ids.ts'

function idsOf(seed: number): MessageIds {
  const rng = new Rng(seed)
  return new MessageIds(() => rng.next())
}

describe('numbers of messages', () => {
  it('count up, differ between sources, and go on as another source when they are used up', () => {
    const [a, b] = [idsOf(1), idsOf(2)]
    const ids = Array.from({ length: 300_000 }, () => a.next())
    expect(ids.every(Number.isSafeInteger)).toBe(true)
    expect(new Set([...ids, ...Array.from({ length: 1000 }, () => b.next())]).size).toBe(301_000)
    expect(ids.filter((id, i) => i > 0 && id !== (ids[i - 1] as number) + 1).length).toBe(2)
    expect(phaseOf(ids[1] as number)).toBe(phaseOf(ids[0] as number) + 1)
  })
})

describe('what has arrived', () => {
  it('is new once, of each source', () => {
    const arrived = new ArrivedMessages(1000, 10)
    const [a, b] = [idsOf(1).next(), idsOf(2).next()]
    expect([arrived.has(a), arrived.add(a, 0), arrived.add(a, 0), arrived.has(a)]).toEqual([false, true, false, true])
    expect([arrived.add(b, 0), arrived.add(a + 2, 0), arrived.has(a + 1)]).toEqual([true, true, false])
  })

  it('is forgotten of a source that is silent for long, and of the longest silent if there are too many', () => {
    const arrived = new ArrivedMessages(1000, 2)
    const [a, b, c, d] = [1, 2, 3, 4].map((seed) => idsOf(seed).next()) as [number, number, number, number]
    arrived.add(a, 0)
    arrived.add(b, 0)
    arrived.add(a + 1, 500)
    arrived.add(c, 600)
    expect([arrived.has(a), arrived.has(b), arrived.has(c)]).toEqual([true, false, true])
    arrived.add(d, 1700)
    expect([arrived.has(a), arrived.has(c), arrived.has(d)]).toEqual([false, false, true])
  })
})
