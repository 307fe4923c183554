const C1 = 0x239b961b
const C2 = 0xab0e9789
const C3 = 0x38b34ae5
const C4 = 0xa1e38b93

/**
 * Computes MurmurHash3_x86_128 (Austin Appleby, 2011) of `bytes[0, length)` with seed 0, and stores its first two 32-bit
 * words in `into`. It detects accidental corruption, but is not collision resistant.
 */
export function murmur3(bytes: Uint8Array, length: number, into: Int32Array): void {
  let h1 = 0
  let h2 = 0
  let h3 = 0
  let h4 = 0
  let at = 0
  for (; at + 16 <= length; at += 16) {
    h1 = (Math.imul(rotate(h1 ^ scramble(wordAt(bytes, at), C1, 15, C2), 19) + h2, 5) + 0x561ccd1b) | 0
    h2 = (Math.imul(rotate(h2 ^ scramble(wordAt(bytes, at + 4), C2, 16, C3), 17) + h3, 5) + 0x0bcaa747) | 0
    h3 = (Math.imul(rotate(h3 ^ scramble(wordAt(bytes, at + 8), C3, 17, C4), 15) + h4, 5) + 0x96cd1c35) | 0
    h4 = (Math.imul(rotate(h4 ^ scramble(wordAt(bytes, at + 12), C4, 18, C1), 13) + h1, 5) + 0x32ac3b17) | 0
  }
  h1 ^= scramble(partialWordAt(bytes, at, length), C1, 15, C2) ^ length
  h2 ^= scramble(partialWordAt(bytes, at + 4, length), C2, 16, C3) ^ length
  h3 ^= scramble(partialWordAt(bytes, at + 8, length), C3, 17, C4) ^ length
  h4 ^= scramble(partialWordAt(bytes, at + 12, length), C4, 18, C1) ^ length
  h1 = (h1 + h2 + h3 + h4) | 0
  h2 = avalanche((h2 + h1) | 0)
  h1 = (avalanche(h1) + h2 + avalanche((h3 + h1) | 0) + avalanche((h4 + h1) | 0)) | 0
  into[0] = h1
  into[1] = h2 + h1
}

/** Reads a little-endian 32-bit word, as a signed number. */
export function wordAt(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] as number) |
    ((bytes[at + 1] as number) << 8) |
    ((bytes[at + 2] as number) << 16) |
    ((bytes[at + 3] as number) << 24)
  )
}

function partialWordAt(bytes: Uint8Array, at: number, end: number): number {
  let word = 0
  for (let i = Math.min(end, at + 4) - 1; i >= at; i--) word = (word << 8) | (bytes[i] as number)
  return word
}

function scramble(word: number, first: number, bits: number, second: number): number {
  return Math.imul(rotate(Math.imul(word, first), bits), second)
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits))
}

/** MurmurHash3's finalizer: a permutation of 32-bit words in which each input bit affects every output bit. */
export function avalanche(word: number): number {
  const first = Math.imul(word ^ (word >>> 16), 0x85ebca6b)
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35)
  return second ^ (second >>> 16)
}
