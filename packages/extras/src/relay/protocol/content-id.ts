/** A cryptographic hash of at least 32 bytes, such as SHA-256. Supplied by the runtime. */
export type Hash = (bytes: Uint8Array) => Uint8Array

/** A content id uses this many bytes of the hash. */
export const HASH_BYTES = 32

/**
 * The size of the random salt that precedes a payload. The salt makes the ids differ when the same payload is broadcast
 * twice.
 */
export const SALT_BYTES = 8

/**
 * Returns the content's id: the first 53 bits of its hash. A peer cannot feasibly forge content to match a given id.
 * However, finding any two inputs with the same id takes only about 2^26 hashes.
 */
export function contentId(hash: Hash, content: Uint8Array): number {
  return idFromDigest(hash(content))
}

/** Returns the first 53 bits of a hash. */
export function idFromDigest(digest: Uint8Array): number {
  let id = 0
  for (let i = 0; i < 6; i++) id = id * 256 + (digest[i] as number)
  return id * 32 + ((digest[6] as number) >>> 3)
}

/** Returns the payload prefixed with a random salt. */
export function salted(payload: Uint8Array, random: () => number): Uint8Array {
  const body = new Uint8Array(SALT_BYTES + payload.length)
  const words = new DataView(body.buffer)
  words.setUint32(0, random())
  words.setUint32(4, random())
  body.set(payload, SALT_BYTES)
  return body
}

/** Returns the payload of a {@link salted} body. */
export function stripSalt(body: Uint8Array): Uint8Array {
  return body.subarray(SALT_BYTES)
}
