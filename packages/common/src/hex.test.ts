import fc from 'fast-check'
import { expect, it } from 'vitest'
import { toHex } from './bytes.ts'

it('toHex matches Buffer’s hex encoding', () => {
  const isSame = (bytes: Uint8Array): boolean => toHex(bytes) === Buffer.from(bytes).toString('hex')
  expect(() => fc.assert(fc.property(fc.uint8Array(), isSame))).not.toThrow()
})
