import { expect, it } from 'vitest'
import { NodeCrypto } from './node-crypto.ts'

const EMPTY = new Uint8Array(0)
const nonceOf = (crypto: NodeCrypto): bigint =>
  BigInt(`0x${Buffer.from(crypto.encrypt(new Uint8Array(32), EMPTY, EMPTY).subarray(1, 13)).toString('hex')}`)

it('counts nonces up from a random start', () => {
  const crypto = new NodeCrypto()
  const first = nonceOf(crypto)
  for (let i = 1n; i < 1000n; i++) expect(nonceOf(crypto)).toBe((first + i) % 2n ** 96n)
  expect(nonceOf(new NodeCrypto()) >> 32n).not.toBe(first >> 32n)
})
