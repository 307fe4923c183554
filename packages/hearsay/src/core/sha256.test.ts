import { createHash } from 'node:crypto'
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { toHex } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { setSha256, sha256 } from './sha256.ts'

const ABC = 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad'

function nodeSha256(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(createHash('sha256').update(bytes).digest())
}

describe('sha256', () => {
  it('matches the FIPS 180-4 examples', () => {
    expect(toHex(sha256(Buffer.from('abc')))).toBe(ABC)
    expect(toHex(sha256(Buffer.from('')))).toBe('e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855')
  })

  it('matches node:crypto for every length around a block boundary and for arbitrary bytes', () => {
    for (let length = 0; length < 200; length++) {
      const bytes = new Uint8Array(length).fill(length)
      expect(sha256(bytes)).toEqual(nodeSha256(bytes))
    }
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 1000 }), (bytes) => {
        expect(sha256(bytes)).toEqual(nodeSha256(bytes))
      }),
    )
  })

  it('accepts a Uint8Array from another realm', () => {
    expect(toHex(sha256(runInNewContext('Uint8Array.of(97, 98, 99)') as Uint8Array))).toBe(ABC)
  })

  it('uses the implementation installed by setSha256', () => {
    const expected = sha256(Uint8Array.of(1, 2))
    const lengths: number[] = []
    setSha256((bytes) => {
      lengths.push(bytes.length)
      return nodeSha256(bytes)
    })
    expect([sha256(Uint8Array.of(1, 2)), lengths]).toEqual([expected, [2]])
  })
})
