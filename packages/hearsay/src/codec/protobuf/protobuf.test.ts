import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { fromHex } from '../../../../../test/vectors/vector-files.ts'
import { ProtobufReader } from './protobuf-reader.ts'
import { ProtobufWriter } from './protobuf-writer.ts'

const NO_ITEMS = { items: 0 }

describe('a number of protobuf', () => {
  it('may be negative, as the first moment of Go is: the year 1', () => {
    const reader = new ProtobufReader(fromHex('088092b8c398feffffff01'), NO_ITEMS)
    expect([reader.next(), reader.signed(), reader.isAtEnd]).toEqual([1, -62_135_596_800, true])
    expect(new ProtobufReader(fromHex('ffffffffffffffffff01'), NO_ITEMS).signed()).toBe(-1)
  })

  it('comes back as it was', () => {
    fc.assert(
      fc.property(fc.maxSafeNat(), (value) => {
        const writer = new ProtobufWriter()
        writer.varint(value)
        expect(new ProtobufReader(writer.finish(), NO_ITEMS).signed()).toBe(value)
      }),
    )
  })
})

describe('bytes behind their length', () => {
  it('stand in a row, and are read one after the other', () => {
    fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 9 }), (row) => {
        const writer = new ProtobufWriter()
        for (const bytes of row) writer.bytes(bytes)
        const reader = new ProtobufReader(writer.finish(), NO_ITEMS)
        const read: Uint8Array[] = []
        while (!reader.isAtEnd) read.push(reader.bytes())
        expect(read).toEqual(row)
      }),
    )
  })
})
