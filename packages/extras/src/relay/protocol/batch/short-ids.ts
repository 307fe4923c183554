import { SipHash } from 'hearsay-common'
import type { Hash } from '../content-id.ts'

/** Size of a short id in BIP152, in bytes. */
const SHORT_ID_BYTES = 6

/**
 * Computes short ids as in BIP152 ("Short transaction IDs"). A short id is the truncated SipHash-2-4 of an item's hash.
 * The SipHash key depends on the header and a nonce, so an attacker cannot prepare collisions.
 */
export class ShortIds {
  readonly #sip: SipHash
  readonly #bytes: number
  #space = 1

  /** @param bytes - The size of a short id, at most 6. */
  constructor(hash: Hash, header: Uint8Array, nonce: bigint, bytes: number = SHORT_ID_BYTES) {
    const seed = new Uint8Array(header.length + 8)
    seed.set(header)
    new DataView(seed.buffer).setBigUint64(header.length, nonce, true)
    this.#sip = new SipHash(hash(seed).subarray(0, 16))
    this.#bytes = bytes
    for (let i = 0; i < bytes; i++) this.#space *= 256
  }

  /** Returns the short id for an item's hash. */
  of(itemHash: Uint8Array): number {
    return this.#sip.hash48(itemHash) % this.#space
  }

  /** Encodes short ids as consecutive little-endian integers. */
  write(ids: readonly number[]): Uint8Array {
    const bytes = new Uint8Array(ids.length * this.#bytes)
    let at = 0
    for (const id of ids) {
      for (let rest = id, i = 0; i < this.#bytes; i++, rest = Math.floor(rest / 256)) bytes[at++] = rest % 256
    }
    return bytes
  }

  /** Decodes the output of {@link write}. */
  read(bytes: Uint8Array): number[] {
    const ids: number[] = []
    for (let end = this.#bytes; end <= bytes.length; end += this.#bytes) {
      let id = 0
      for (let i = 1; i <= this.#bytes; i++) id = id * 256 + (bytes[end - i] as number)
      ids.push(id)
    }
    return ids
  }
}
