import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { PacketInput } from './packet-input.ts'

describe('PacketInput', () => {
  it('reassembles packets from arbitrary chunks', () => {
    const lengths = fc.array(fc.oneof(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 10_000, max: 40_000 })), {
      minLength: 1,
      maxLength: 12,
    })
    fc.assert(
      fc.property(lengths, fc.array(fc.integer({ min: 1, max: 30_000 }), { minLength: 1 }), (packets, cuts) => {
        const all = Uint8Array.from(
          { length: packets.reduce((sum, length) => sum + length, 0) },
          (_, i) => i * 7 + (i >> 8),
        )
        const input = new PacketInput()
        const read: Buffer[] = []
        for (let at = 0, i = 0; at < all.length; i++) {
          const end = at + (cuts[i % cuts.length] as number)
          input.add(all.slice(at, end))
          at = end
          for (;;) {
            const next = packets[read.length]
            const isBegun = next !== undefined && input.peek(Math.ceil(next / 2)) !== undefined
            const packet = isBegun ? input.take(next) : undefined
            if (packet === undefined) break
            read.push(Buffer.from(packet))
          }
        }
        expect(read.map(({ length }) => length)).toEqual(packets)
        expect(Buffer.concat(read).equals(all)).toBe(true)
        expect(input.available).toBe(0)
      }),
      { numRuns: 50 },
    )
  })

  it('copies small packets that follow a large one', () => {
    const input = new PacketInput()
    input.add(new Uint8Array(70_000))
    const [before, , after] = [10, 60_000, 10].map((length) => input.take(length))
    expect(before?.buffer.byteLength).toBe(70_000)
    expect(after?.buffer.byteLength).toBe(10)
  })
})
