import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ByteReader } from '../encoding/byte-reader.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { type Change, decodeChanges, encodeChanges, MAX_CHANGE_BYTES } from './changes.ts'
import { encodeLetter, type Letter, readLetter } from './letter.ts'

const text = fc.string({ unit: 'binary', maxLength: 20 })
const bytes = fc.uint8Array({ maxLength: 40 })
const letters: fc.Arbitrary<Letter> = fc.record({
  name: text,
  kind: text,
  content: fc.constantFrom('outline', 'delta'),
  isBack: fc.boolean(),
  hash: fc.maxSafeNat(),
  bytes,
})
const changes: fc.Arbitrary<Change[]> = fc.array(fc.record({ name: text, kind: text, delta: bytes }), { minLength: 1 })

/** Bytes that are cut off somewhere, or of which one is another. */
function spoilt(whole: Uint8Array, at: number, byte: number): Uint8Array[] {
  return [whole.subarray(0, at % whole.length), whole.with(at % whole.length, byte)]
}

describe('a letter', () => {
  it('is what it was after it has been bytes, and refused if it is spoilt', () => {
    fc.assert(
      fc.property(letters, fc.nat(), fc.nat(255), (letter, at, byte) => {
        const whole = encodeLetter(letter)
        expect(readLetter(new ByteReader(whole))).toEqual(letter)
        const [short, other] = spoilt(whole, at, byte) as [Uint8Array, Uint8Array]
        expect(() => readLetter(new ByteReader(short))).toThrow(DecodeError)
        expect(() => unlessDecodeError(() => readLetter(new ByteReader(other)))).not.toThrow()
      }),
    )
  })
})

describe('a broadcast of changes', () => {
  it('is what it was after it has been bytes, and nothing if it is spoilt', () => {
    fc.assert(
      fc.property(changes, fc.nat(), fc.nat(255), (all, at, byte) => {
        const [whole] = encodeChanges(all) as [Uint8Array]
        expect(decodeChanges(whole)).toEqual(all)
        const [short, other] = spoilt(whole, at, byte) as [Uint8Array, Uint8Array]
        expect(decodeChanges(short)).toBeUndefined()
        expect(() => decodeChanges(other)).not.toThrow()
      }),
    )
  })

  it('is as many as there is room for, without what fits into none', () => {
    const change = (length: number): Change => ({ name: 'x', kind: 'y', delta: new Uint8Array(length) })
    const payloads = encodeChanges([20_000, 20_000, MAX_CHANGE_BYTES, 20_000, 1].map(change))
    expect(payloads.map((payload) => decodeChanges(payload)?.map(({ delta }) => delta.length))).toEqual([
      [20_000, 20_000],
      [20_000, 1],
    ])
    expect(encodeChanges([])).toEqual([])
  })
})

function unlessDecodeError(read: () => unknown): void {
  try {
    read()
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
  }
}
