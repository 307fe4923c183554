/** Makes 32 bytes of any. */
export type Sha256 = (bytes: Uint8Array) => Uint8Array

let lent: Sha256 | undefined

/** SHA-256 for identifiers, not for passwords: by the platform if it has lent its own, else in plain code. */
export function sha256(bytes: Uint8Array): Uint8Array {
  return lent === undefined ? plainSha256(bytes) : lent(bytes)
}

/** From now on all code of this process uses a faster one. It says the same, so no run depends on it. */
export function lendSha256(faster: Sha256): void {
  lent = faster
}

/** SHA-256 (FIPS 180-4, sections 4.1.2, 5.3.3 and 6.2) where there is no other: in pure code and in browsers. 50 MB/s. */
export function plainSha256(bytes: Uint8Array): Uint8Array {
  const state = INITIAL.slice()
  const words = new Uint32Array(64)
  const padded = pad(bytes)
  for (let at = 0; at < padded.length; at += 64) compress(state, words, padded, at)
  const digest = new Uint8Array(32)
  const view = new DataView(digest.buffer)
  for (let i = 0; i < 8; i++) view.setUint32(4 * i, state[i] as number)
  return digest
}

/** A one bit, zeros, and the length in bits as 64 bits. */
function pad(bytes: Uint8Array): Uint8Array {
  const padded = new Uint8Array((((bytes.length + 8) >>> 6) + 1) * 64)
  padded.set(bytes)
  padded[bytes.length] = 0x80
  const view = new DataView(padded.buffer)
  view.setUint32(padded.length - 8, Math.floor(bytes.length / 0x20000000))
  view.setUint32(padded.length - 4, (bytes.length * 8) >>> 0)
  return padded
}

function compress(state: Uint32Array, words: Uint32Array, bytes: Uint8Array, at: number): void {
  schedule(words, bytes, at)
  const v = state.slice()
  for (let i = 0; i < 64; i++) {
    // v turns round instead of being moved: a is at 0 − i, b at 1 − i and so on
    const [d, h] = [(3 - i) & 7, (7 - i) & 7]
    const [a, e] = [v[-i & 7] as number, v[(4 - i) & 7] as number]
    const [b, c] = [v[(1 - i) & 7] as number, v[(2 - i) & 7] as number]
    const [f, g] = [v[(5 - i) & 7] as number, v[(6 - i) & 7] as number]
    const mixed = (v[h] as number) + sum(e, 6, 11, 25) + ((e & f) ^ (~e & g)) + (ROUND[i] as number)
    const first = (mixed + (words[i] as number)) | 0
    v[d] = (v[d] as number) + first
    v[h] = first + sum(a, 2, 13, 22) + ((a & b) ^ (a & c) ^ (b & c))
  }
  for (let i = 0; i < 8; i++) state[i] = (state[i] as number) + (v[i] as number)
}

/** The 64 words of one block. */
function schedule(words: Uint32Array, bytes: Uint8Array, at: number): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, 64)
  for (let i = 0; i < 16; i++) words[i] = view.getUint32(4 * i)
  for (let i = 16; i < 64; i++) {
    const [x, y] = [words[i - 15] as number, words[i - 2] as number]
    const small = rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3)
    const large = rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10)
    words[i] = (words[i - 16] as number) + small + (words[i - 7] as number) + large
  }
}

function sum(x: number, a: number, b: number, c: number): number {
  return rotate(x, a) ^ rotate(x, b) ^ rotate(x, c)
}

function rotate(x: number, by: number): number {
  return (x >>> by) | (x << (32 - by))
}

/** The first 32 bits of the fractional parts of the square roots of the first 8 primes. */
const INITIAL = Uint32Array.of(
  0x6a09e667,
  0xbb67ae85,
  0x3c6ef372,
  0xa54ff53a,
  0x510e527f,
  0x9b05688c,
  0x1f83d9ab,
  0x5be0cd19,
)

/** The same of the cube roots of the first 64. */
const ROUND = Uint32Array.of(
  0x428a2f98,
  0x71374491,
  0xb5c0fbcf,
  0xe9b5dba5,
  0x3956c25b,
  0x59f111f1,
  0x923f82a4,
  0xab1c5ed5,
  0xd807aa98,
  0x12835b01,
  0x243185be,
  0x550c7dc3,
  0x72be5d74,
  0x80deb1fe,
  0x9bdc06a7,
  0xc19bf174,
  0xe49b69c1,
  0xefbe4786,
  0x0fc19dc6,
  0x240ca1cc,
  0x2de92c6f,
  0x4a7484aa,
  0x5cb0a9dc,
  0x76f988da,
  0x983e5152,
  0xa831c66d,
  0xb00327c8,
  0xbf597fc7,
  0xc6e00bf3,
  0xd5a79147,
  0x06ca6351,
  0x14292967,
  0x27b70a85,
  0x2e1b2138,
  0x4d2c6dfc,
  0x53380d13,
  0x650a7354,
  0x766a0abb,
  0x81c2c92e,
  0x92722c85,
  0xa2bfe8a1,
  0xa81a664b,
  0xc24b8b70,
  0xc76c51a3,
  0xd192e819,
  0xd6990624,
  0xf40e3585,
  0x106aa070,
  0x19a4c116,
  0x1e376c08,
  0x2748774c,
  0x34b0bcb5,
  0x391c0cb3,
  0x4ed8aa4a,
  0x5b9cca4f,
  0x682e6ff3,
  0x748f82ee,
  0x78a5636f,
  0x84c87814,
  0x8cc70208,
  0x90befffa,
  0xa4506ceb,
  0xbef9a3f7,
  0xc67178f2,
)
