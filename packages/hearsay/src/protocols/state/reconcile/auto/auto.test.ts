import { describe, expect, it } from 'vitest'
import { codedSetOf, differenceOf, idsOf, itemsOf, reconcile } from '../../../../../../../test/support/item-sets.ts'
import { AnyAnswerer } from '../any-answerer.ts'
import { AutoAsker, type Choice } from './auto.ts'

describe('the automatic choice', () => {
  const items = itemsOf(4, 4000)
  const choiceOf = (from: number, to: number, maxSymbols = 100_000): Choice => {
    const auto = new AutoAsker(codedSetOf(items.slice(0, to), { maxSymbols }))
    const { difference } = reconcile(auto, new AnyAnswerer(codedSetOf(items.slice(from))))
    expect(idsOf(difference)).toEqual(differenceOf(items.slice(0, Math.min(from, to)), items.slice(Math.max(from, to))))
    return auto.choice
  }

  it('is coded symbols for a small part, and tells the estimate', () => {
    const { method, reason } = choiceOf(100, 3900)
    expect(method).toBe('rateless')
    expect(reason).toMatch(/^about \d+ items differ/)
  })

  it('is a list where most is different, or nothing is here', () => {
    expect(choiceOf(1900, 2100).method).toBe('list')
    expect(choiceOf(0, 0).reason).toContain('nothing here')
  })

  it('is ranges where the difference is larger than coded symbols may be', () => {
    expect(choiceOf(300, 3700, 256).method).toBe('ranges')
  })

  it('is ranges when the other side has forgotten how its set was', () => {
    const [ours, other] = [codedSetOf(items.slice(0, 3900)), codedSetOf(items.slice(100), { rememberedChanges: 1 })]
    const auto = new AutoAsker(ours)
    const late = itemsOf(3, 2)
    const { difference } = reconcile(auto, new AnyAnswerer(other), () => late.forEach((item) => other.set.add(item)))
    expect(auto.choice.method).toBe('ranges')
    expect(idsOf(difference)).toEqual(differenceOf(items.slice(0, 100), [...items.slice(3900), ...late]))
  })
})
