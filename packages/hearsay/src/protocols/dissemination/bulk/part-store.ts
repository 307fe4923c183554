import type { PeerId } from '../../../core/env.ts'

/**
 * Where the chunks of a payload are read. It may take its time and calls back, at once or later, as an input of the node.
 */
export interface PartSource {
  /**
   * Reads a chunk that is to go to a peer.
   * @param done is given it when there is room for it on the way to the peer: so a slow one makes nobody hold much. The
   * bytes are only valid during the call, and undefined if it cannot be read
   */
  read(chunk: number, to: PeerId, done: (bytes: Uint8Array | undefined) => void): void
}

/** Where the chunks of a payload that is fetched are kept. If that fails, its owner closes the transfer. */
export interface PartStore extends PartSource {
  /**
   * Comes first.
   * @param hashes of all chunks, one after the other
   * @param done is told the chunks that are here already and are what they should be
   */
  check(hashes: Uint8Array, done: (chunks: Iterable<number>) => void): void
  /** Keeps a chunk that was checked. @param done is called when that has happened, and not if it cannot be kept */
  write(chunk: number, bytes: Uint8Array, done: () => void): void
}
