import { ByteWriter, Slab } from 'hearsay-common'
import { BYTES, type Field, UINT } from '../../../core/fields.ts'

/** A smaller array is cheaper to copy than to track. */
export const MIN_SHARED_BYTES = 8192
const SLAB = new Slab()

/** Bytes in one piece, or in several. A message from the wire always has one piece. */
export type Pieces = Uint8Array | readonly Uint8Array[]

/** Has the same encoding as `BYTES`. */
export const PIECES: Field<Pieces> = {
  write(sink, pieces, addresses) {
    if (pieces instanceof Uint8Array) return BYTES.write(sink, pieces, addresses)
    UINT.write(sink, lengthOf(pieces), addresses)
    for (const piece of pieces) sink.raw(piece)
  },
  read: (reader, addresses) => BYTES.read(reader, addresses),
}

/** Builds a message that refers to its large values, instead of copying them. Those must not change afterward. */
export class Rope extends ByteWriter {
  #shared: { readonly at: number; readonly bytes: Uint8Array }[] | undefined
  #sharedBytes = 0

  /** @param capacity - The expected size. Up to that, the rope never moves its bytes. */
  constructor(capacity?: number) {
    super(SLAB, capacity)
  }

  override get length(): number {
    return super.length + this.#sharedBytes
  }

  /** The number of bytes that have been copied. */
  get ownLength(): number {
    return super.length
  }

  override raw(bytes: Uint8Array): void {
    if (bytes.length < MIN_SHARED_BYTES) return super.raw(bytes)
    ;(this.#shared ??= []).push({ at: super.length, bytes })
    this.#sharedBytes += bytes.length
  }

  toPieces(): Pieces {
    const own = super.toBytes()
    if (this.#shared === undefined) return own
    let start = 0
    const pieces = this.#shared.flatMap(({ at, bytes }) => [own.subarray(start, (start = at)), bytes])
    return [...pieces, own.subarray(start)]
  }

  override toBytes(): Uint8Array {
    return join(this.toPieces())
  }
}

/** Returns the capacity for a message, given the size of the one before it. */
export function capacityAfter(length: number): number {
  return Math.min(MIN_SHARED_BYTES, Math.ceil(1.25 * length) + 64)
}

/** Returns the number of bytes. */
export function lengthOf(pieces: Pieces): number {
  return pieces instanceof Uint8Array ? pieces.length : pieces.reduce((sum, { length }) => sum + length, 0)
}

/** Returns the bytes in one piece. */
export function join(pieces: Pieces): Uint8Array {
  return pieces instanceof Uint8Array ? pieces : SLAB.concat(...pieces)
}
