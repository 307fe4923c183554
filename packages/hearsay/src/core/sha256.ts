import { sha256 as nobleSha256 } from '@noble/hashes/sha2.js'

/** A function that returns the 32-byte SHA-256 digest of its input. */
export type Sha256 = (bytes: Uint8Array) => Uint8Array

let implementation: Sha256 = nobleSha256

/**
 * Returns the SHA-256 digest of `bytes`. By default it uses `@noble/hashes`, which also runs in browsers. A runtime can
 * install a native implementation with {@link setSha256}.
 * @example
 * sha256(new Uint8Array([1])).length // 32
 */
export function sha256(bytes: Uint8Array): Uint8Array {
  return implementation(bytes)
}

/** Installs a faster SHA-256 implementation for the whole process. It must produce the same digests. */
export function setSha256(faster: Sha256): void {
  implementation = faster
}
