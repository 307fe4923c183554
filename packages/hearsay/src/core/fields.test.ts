import fc from 'fast-check'
import { VarintReader, WireError } from 'hearsay-common'
import { MsgpackWriter } from 'hearsay-common/msgpack'
import { describe, expect, it } from 'vitest'
import { Addresses } from '../codec/memberlist/addresses.ts'
import { AddressBook } from './address-book.ts'
import { type Field, list, repeatedText, TEXT } from './fields.ts'

const addresses = new Addresses(new AddressBook(), () => 7946)

function bytesOf<T>(field: Field<T>, value: T): Uint8Array {
  const writer = new MsgpackWriter()
  field.write(writer, value, addresses)
  return writer.copy()
}

describe('repeatedText', () => {
  it('encodes and decodes like TEXT regardless of the previous value', () => {
    const repeated = list(repeatedText(), 100)
    fc.assert(
      fc.property(fc.array(fc.constantFrom('', 'a', 'ab', 'ac', 'ä')), (texts) => {
        const bytes = bytesOf(repeated, texts)
        expect(bytes).toEqual(bytesOf(list(TEXT, 100), texts))
        expect(repeated.read(new VarintReader(bytes), addresses)).toEqual(texts)
      }),
    )
  })

  it('rejects a truncated value even if the remaining bytes lie past the end offset', () => {
    const field = repeatedText()
    const bytes = bytesOf(field, 'orders')
    expect(field.read(new VarintReader(bytes), addresses)).toBe('orders')
    expect(() => field.read(new VarintReader(bytes, 0, bytes.length - 1), addresses)).toThrow(WireError)
  })
})
