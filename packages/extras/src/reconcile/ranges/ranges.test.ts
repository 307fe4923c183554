import { describe, expect, it } from 'vitest'
import { createCodedSet, itemsOf } from '../../../../../test/support/item-sets.ts'
import { RangeResponder, RangeInitiator } from './negentropy.ts'
import { bigEndianVarint } from './varint.ts'

describe('range-based reconciliation', () => {
  it('keeps messages within the frame limit and defers the remainder', () => {
    const items = itemsOf(1, 1500)
    const initiator = new RangeInitiator(createCodedSet(items.slice(0, 1000)).set, 4096)
    const responder = new RangeResponder(createCodedSet(items.slice(500)).set, 4096)
    let trips = 0
    for (let message: Uint8Array | undefined = initiator.first(); message !== undefined; trips++) {
      const reply = responder.respond(message)
      expect(Math.max(message.length, reply.length)).toBeLessThanOrEqual(4096)
      message = initiator.next(reply)
    }
    expect(trips).toBeGreaterThan(5)
    expect([initiator.difference.have.length, initiator.difference.need.length]).toEqual([500, 500])
  })

  it('rejects a frame limit below the minimum', () => {
    expect(() => new RangeInitiator(createCodedSet([]).set, 100)).toThrow('ranges.frameBytes is 100')
  })

  it('encodes big-endian varints up to 2^53', () => {
    expect([...bigEndianVarint(0)]).toEqual([0])
    expect([...bigEndianVarint(300)]).toEqual([0x82, 0x2c])
    expect([...bigEndianVarint(Number.MAX_SAFE_INTEGER)]).toEqual([0x8f, ...Array<number>(6).fill(0xff), 0x7f])
  })
})
