import { hash } from 'node:crypto'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CHUNK_BYTES, HASH_BYTES } from '../../protocols/dissemination/index.ts'
import type { Content } from './content.ts'

/** Between so many chunks the event loop goes on, whether they had to be read or not: 1 MiB, a millisecond or two. */
const AT_ONCE = 16

/** SHA-256 by Node: ten to thirty times as fast as in plain code. */
export function sha256(bytes: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = hash('sha256', bytes, 'buffer')
  return new Uint8Array(buffer, byteOffset, length) // the methods of a Buffer differ
}

/** The hashes of all chunks, one after the other. @param onStep is told the bytes done; if it throws, that is the end */
export async function hashChunks(content: Content, onStep: (bytes: number) => void): Promise<Uint8Array> {
  const { size } = content
  const chunks = Math.ceil(size / CHUNK_BYTES)
  const hashes = new Uint8Array(chunks * HASH_BYTES)
  const buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  for (let chunk = 0; chunk < chunks; chunk++) {
    hashes.set(sha256(await content.read(chunk, buffer)), chunk * HASH_BYTES)
    if (chunk % AT_ONCE === 0) await nextTurn()
    onStep(Math.min(size, (chunk + 1) * CHUNK_BYTES))
  }
  return hashes
}

/** The chunks whose hashes are the same in both. */
export function sameChunks(a: Uint8Array, b: Uint8Array): number[] {
  const hashOf = (all: Uint8Array, chunk: number): Uint8Array =>
    all.subarray(chunk * HASH_BYTES, (chunk + 1) * HASH_BYTES)
  const chunks = Array.from({ length: a.length / HASH_BYTES }, (_, chunk) => chunk)
  return chunks.filter((chunk) => Buffer.compare(hashOf(a, chunk), hashOf(b, chunk)) === 0)
}
