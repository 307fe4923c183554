import { describe, expect, it } from 'vitest'
import { codedSetOf, itemsOf } from '../../../../../../../test/support/item-sets.ts'
import { RangeAnswerer, RangeAsker } from './negentropy.ts'
import { bigEndianVarint } from './varint.ts'

describe('reconciliation by ranges', () => {
  it('keeps its messages within their limit, and goes on with the rest', () => {
    const items = itemsOf(1, 1500)
    const asker = new RangeAsker(codedSetOf(items.slice(0, 1000)).set, 4096)
    const answerer = new RangeAnswerer(codedSetOf(items.slice(500)).set, 4096)
    let trips = 0
    for (let message: Uint8Array | undefined = asker.first(); message !== undefined; trips++) {
      const reply = answerer.answer(message)
      expect(Math.max(message.length, reply.length)).toBeLessThanOrEqual(4096)
      message = asker.next(reply)
    }
    expect(trips).toBeGreaterThan(5)
    expect([asker.difference.have.length, asker.difference.need.length]).toEqual([500, 500])
  })

  it('refuses a limit that leaves no room for a step', () => {
    expect(() => new RangeAsker(codedSetOf([]).set, 100)).toThrow('ranges.frameBytes is 100')
  })

  it('writes integers with the highest bits first, up to 2^53', () => {
    expect([...bigEndianVarint(0)]).toEqual([0])
    expect([...bigEndianVarint(300)]).toEqual([0x82, 0x2c])
    expect([...bigEndianVarint(Number.MAX_SAFE_INTEGER)]).toEqual([0x8f, ...Array<number>(6).fill(0xff), 0x7f])
  })
})
