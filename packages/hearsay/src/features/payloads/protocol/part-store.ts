import type { PeerId } from '../../../core/env.ts'

/**
 * Reads the chunks of a payload. An implementation may call its callbacks synchronously or later, but always inside the
 * node's protocol stack.
 */
export interface PartSource {
  /**
   * Reads a chunk to send to a peer.
   *
   * @param done - Called once the connection to the peer has drained, so that a slow peer does not cause buffering. The
   *   bytes are valid only during the call, and are `undefined` if the read failed.
   */
  read(chunk: number, to: PeerId, done: (bytes: Uint8Array | undefined) => void): void
}

/** Stores the chunks of a payload that is being fetched. If storing fails, the store's owner closes the transfer. */
export interface PartStore extends PartSource {
  /**
   * Finds the valid chunks that are already stored. Called before any other method.
   *
   * @param hashes - The concatenated hashes of all chunks.
   * @param done - Called with the indexes of the valid chunks.
   */
  check(hashes: Uint8Array, done: (chunks: Iterable<number>) => void): void
  /** Stores a verified chunk. Calls `done` only on success. */
  write(chunk: number, bytes: Uint8Array, done: () => void): void
}
