import { sha256 } from '../../core/sha256.ts'
import type { Host } from '../../host/host.ts'
import { CHUNK_BYTES, HASH_BYTES } from './protocol/manifest.ts'
import type { Content } from './content.ts'

/** Hashing yields to the event loop after this many chunks (1 MiB, which takes 1 to 2 ms). */
const CHUNKS_PER_TURN = 16

/**
 * Returns the concatenated hashes of all chunks.
 *
 * @param onStep - Called with the number of bytes hashed so far. It can throw to cancel the hashing.
 */
export async function hashChunks(host: Host, content: Content, onStep: (bytes: number) => void): Promise<Uint8Array> {
  const { size } = content
  const chunks = Math.ceil(size / CHUNK_BYTES)
  const hashes = new Uint8Array(chunks * HASH_BYTES)
  const buffer = new Uint8Array(CHUNK_BYTES)
  for (let chunk = 0; chunk < chunks; chunk++) {
    hashes.set(sha256(await content.read(chunk, buffer)), chunk * HASH_BYTES)
    if ((chunk + 1) % CHUNKS_PER_TURN === 0) await new Promise<void>((resolve) => host.defer(resolve))
    onStep(Math.min(size, (chunk + 1) * CHUNK_BYTES))
  }
  return hashes
}

/** Compares two lists of chunk hashes, and returns the indexes at which they match. */
export function matchingChunks(a: Uint8Array, b: Uint8Array): number[] {
  const isEqual = (chunk: number): boolean => {
    for (let at = chunk * HASH_BYTES; at < (chunk + 1) * HASH_BYTES; at++) if (a[at] !== b[at]) return false
    return true
  }
  return Array.from({ length: a.length / HASH_BYTES }, (_, chunk) => chunk).filter(isEqual)
}
