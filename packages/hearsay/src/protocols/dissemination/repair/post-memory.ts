/** Bytes of a piece: about a quarter of what there is, within these. Our choice. */
const MIN_PIECE_BYTES = 1024
const MAX_PIECE_BYTES = 65_536
/** Pieces that wait to be written again, at most: new memory costs more than a copy. */
const MAX_SPARE = 16

/**
 * Bytes that come and go in the same order, one behind the other in numbered pieces of memory. An object for each post would
 * live long enough to trouble the garbage collector, and would hold the packet that it came in.
 */
export class PostMemory {
  /** Those in use, oldest first, and at least one. */
  #pieces: Uint8Array[] = [new Uint8Array(0)]
  /** How many were let go. */
  #gone = 0
  /** Where the latest one is free. */
  #at = 0
  #spare: Uint8Array[] = []

  /** The number of the piece that was written to last. */
  get latest(): number {
    return this.#gone + this.#pieces.length - 1
  }

  /** @returns where in the latest piece they begin */
  add(bytes: Uint8Array): number {
    let piece = this.#pieces.at(-1) as Uint8Array
    if (this.#at + bytes.length > piece.length) {
      piece = this.#next(bytes.length)
      this.#pieces.push(piece)
      this.#at = 0
    }
    piece.set(bytes, this.#at)
    this.#at += bytes.length
    return this.#at - bytes.length
  }

  /** A copy, since pieces are written again. */
  copy(piece: number, from: number, to: number): Uint8Array {
    return (this.#pieces[piece - this.#gone] as Uint8Array).slice(from, to)
  }

  /** What is in earlier pieces is not needed any more. */
  letGoBefore(piece: number): void {
    if (piece === this.#gone) return
    const free = this.#pieces.splice(0, piece - this.#gone)
    this.#gone = piece
    for (const one of free) {
      if (one.length === MAX_PIECE_BYTES && this.#spare.length < MAX_SPARE) this.#spare.push(one)
    }
  }

  /** Nothing is needed any more. */
  clear(): void {
    this.#gone += this.#pieces.length
    this.#pieces = [new Uint8Array(0)]
    this.#at = 0
    this.#spare = []
  }

  #next(least: number): Uint8Array {
    const held = this.#pieces.reduce((sum, { length }) => sum + length, 0)
    const usual = Math.min(MAX_PIECE_BYTES, Math.max(MIN_PIECE_BYTES, Math.ceil(held / 4)))
    if (usual === MAX_PIECE_BYTES && least <= usual) return this.#spare.pop() ?? new Uint8Array(usual)
    return new Uint8Array(Math.max(usual, least))
  }
}
