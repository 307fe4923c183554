import { createHash } from 'node:crypto'

/** Returns the SHA-256 hash of `bytes`. */
export function sha256(bytes: Uint8Array): Uint8Array {
  return createHash('sha256').update(bytes).digest()
}

/**
 * Returns a SHA-256 function that caches its results by array identity. This is safe because simulated nodes never
 * modify the arrays that they share.
 */
export function memoizedSha256(): (bytes: Uint8Array) => Uint8Array {
  const cache = new WeakMap<Uint8Array, Uint8Array>()
  return (bytes) => {
    let hash = cache.get(bytes)
    if (hash === undefined) cache.set(bytes, (hash = sha256(bytes)))
    return hash
  }
}
