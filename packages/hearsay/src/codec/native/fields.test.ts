import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { VarintReader } from '../../base/varint.ts'
import { AddressBook } from '../../core/address-book.ts'
import { Addresses } from '../memberlist/addresses.ts'
import { Writer } from '../msgpack/writer.ts'
import { WireError } from '../wire-error.ts'
import { type Field, list, repeatedText, TEXT } from './fields.ts'

const addresses = new Addresses(new AddressBook(), () => 7946)

function bytesOf<T>(field: Field<T>, value: T): Uint8Array {
  const writer = new Writer()
  field.write(writer, value, addresses)
  return writer.copy()
}

describe('text that repeats itself', () => {
  it('is written and read as any text, whatever came before', () => {
    const repeated = list(repeatedText(), 100)
    fc.assert(
      fc.property(fc.array(fc.constantFrom('', 'a', 'ab', 'ac', 'ä')), (texts) => {
        const bytes = bytesOf(repeated, texts)
        expect(bytes).toEqual(bytesOf(list(TEXT, 100), texts))
        expect(repeated.read(new VarintReader(bytes), addresses)).toEqual(texts)
      }),
    )
  })

  it('is refused when it is cut short, though the rest of it lies behind the end', () => {
    const field = repeatedText()
    const bytes = bytesOf(field, 'orders')
    expect(field.read(new VarintReader(bytes), addresses)).toBe('orders')
    expect(() => field.read(new VarintReader(bytes, 0, bytes.length - 1), addresses)).toThrow(WireError)
  })
})
