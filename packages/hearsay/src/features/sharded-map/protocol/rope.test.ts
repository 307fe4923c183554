import fc from 'fast-check'
import { ByteWriter } from 'hearsay-common'
import { expect, it } from 'vitest'
import { Entry } from './entry.ts'
import { labelOf } from './label.ts'
import { lengthOf, Rope } from './rope.ts'

it('has the bytes of a plain writer, and refers to each large value without a copy', () => {
  const property = fc.property(fc.array(fc.oneof(fc.nat(100), fc.nat(20_000))), (lengths) => {
    const values = lengths.map((length, i) => new Uint8Array(length).fill(i + 1))
    const rope = new Rope()
    const plain = new ByteWriter()
    for (const value of values) for (const writer of [rope, plain]) writer.bytes(value)
    const pieces = [rope.toPieces()].flat()
    expect(Buffer.from(rope.toBytes()).equals(plain.toBytes())).toBe(true)
    expect([rope.length, lengthOf(pieces)]).toEqual([plain.length, plain.length])
    expect(values.filter((value) => value.length > 10_000 && !pieces.includes(value))).toEqual([])
  })
  fc.assert(property, { numRuns: 50 })
})

it('lets an entry keep a value that fills its message, but no small part of one and none that may change', () => {
  const message = new Uint8Array(100_000)
  const keeps = (value: Uint8Array, isStable: boolean): boolean =>
    new Entry({ version: 1, expiresAt: 0, label: labelOf('own'), uses: 0, usedAt: 0 }, value, isStable).value === value
  expect([keeps(message.subarray(50), true), keeps(message.subarray(50_000), true), keeps(message, false)]).toEqual([
    true,
    false,
    false,
  ])
})
