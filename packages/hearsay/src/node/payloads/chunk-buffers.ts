import { CHUNK_BYTES } from '../../protocols/dissemination/index.ts'

/** Buffers that are kept for the next chunk, at most: 2 MiB. */
const MAX_KEPT = 32

const kept: Uint8Array[] = []

/**
 * Does something with a buffer that has room for a chunk, and is used again afterwards: so many new ones would keep the
 * collector busy with nothing else, and be in memory until it has found them.
 */
export async function withChunkBuffer<T>(use: (buffer: Uint8Array) => Promise<T>): Promise<T> {
  const buffer = kept.pop() ?? Buffer.allocUnsafeSlow(CHUNK_BYTES)
  try {
    return await use(buffer)
  } finally {
    if (kept.length < MAX_KEPT) kept.push(buffer)
  }
}
