import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type Change, decodeChanges, encodeChanges, MAX_CHANGE_BYTES } from './changes.ts'

const text = fc.string({ unit: 'binary', maxLength: 20 })
const bytes = fc.uint8Array({ maxLength: 40 })
const changes: fc.Arbitrary<Change[]> = fc.array(fc.record({ name: text, kind: text, delta: bytes }), { minLength: 1 })

/** Returns a truncated copy and a copy with one byte replaced. */
function corrupted(whole: Uint8Array, at: number, byte: number): Uint8Array[] {
  return [whole.subarray(0, at % whole.length), whole.with(at % whole.length, byte)]
}

describe('a delta broadcast', () => {
  it('round-trips through its encoding and is ignored when malformed', () => {
    fc.assert(
      fc.property(changes, fc.nat(), fc.nat(255), (all, at, byte) => {
        const [whole] = encodeChanges(all) as [Uint8Array]
        expect(decodeChanges(whole)).toEqual(all)
        const [short, other] = corrupted(whole, at, byte) as [Uint8Array, Uint8Array]
        expect(decodeChanges(short)).toBeUndefined()
        expect(() => decodeChanges(other)).not.toThrow()
      }),
    )
  })

  it('is split at the size limit and skips oversized deltas', () => {
    const change = (length: number): Change => ({ name: 'x', kind: 'y', delta: new Uint8Array(length) })
    const payloads = encodeChanges([20_000, 20_000, MAX_CHANGE_BYTES, 20_000, 1].map(change))
    expect(payloads.map((payload) => decodeChanges(payload)?.map(({ delta }) => delta.length))).toEqual([
      [20_000, 20_000],
      [20_000, 1],
    ])
    expect(encodeChanges([])).toEqual([])
  })
})
