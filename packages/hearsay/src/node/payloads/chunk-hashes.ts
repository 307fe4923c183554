import { hash } from 'node:crypto'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CHUNK_BYTES, HASH_BYTES } from '../../protocols/dissemination/index.ts'
import type { Content } from './content.ts'

/** Hashing yields to the event loop after this many chunks (1 MiB, 1 to 2 ms), even if the content is in memory. */
const CHUNKS_PER_TURN = 16

/** Returns the SHA-256 digest, using `node:crypto`, which is 10 to 30 times faster than JavaScript. */
export function sha256(bytes: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = hash('sha256', bytes, 'buffer')
  return new Uint8Array(buffer, byteOffset, length) // some Buffer methods behave differently
}

/**
 * Returns the concatenated hashes of all chunks.
 *
 * @param onStep - Called with the number of bytes hashed so far. Throw from it to cancel.
 */
export async function hashChunks(content: Content, onStep: (bytes: number) => void): Promise<Uint8Array> {
  const { size } = content
  const chunks = Math.ceil(size / CHUNK_BYTES)
  const hashes = new Uint8Array(chunks * HASH_BYTES)
  const buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  for (let chunk = 0; chunk < chunks; chunk++) {
    hashes.set(sha256(await content.read(chunk, buffer)), chunk * HASH_BYTES)
    if (chunk % CHUNKS_PER_TURN === 0) await nextTurn()
    onStep(Math.min(size, (chunk + 1) * CHUNK_BYTES))
  }
  return hashes
}

/** Returns the indexes of the chunks whose hashes are equal in both lists. */
export function matchingChunks(a: Uint8Array, b: Uint8Array): number[] {
  const hashAt = (all: Uint8Array, chunk: number): Uint8Array =>
    all.subarray(chunk * HASH_BYTES, (chunk + 1) * HASH_BYTES)
  const chunks = Array.from({ length: a.length / HASH_BYTES }, (_, chunk) => chunk)
  return chunks.filter((chunk) => Buffer.compare(hashAt(a, chunk), hashAt(b, chunk)) === 0)
}
