import { runInNewContext } from 'node:vm'
import { describe, expect, it } from 'vitest'
import { isUint8Array, sameBytes } from './bytes.ts'

describe('isUint8Array', () => {
  it('accepts arrays from any realm, and no other view', () => {
    const values: unknown[] = [Buffer.alloc(1), runInNewContext('new Uint8Array(1)'), new Int8Array(1), [0]]
    expect(values.map(isUint8Array)).toEqual([true, true, false, false])
  })
})

describe('sameBytes', () => {
  it('compares lengths and contents', () => {
    const others = [Uint8Array.of(1, 2), Uint8Array.of(1, 3), Uint8Array.of(1), Uint8Array.of(1, 2, 0)]
    expect(others.map((other) => sameBytes(Uint8Array.of(1, 2), other))).toEqual([true, false, false, false])
  })
})
