/** Pieces that are kept, and their bytes in all. Our choice: no Alertmanager that is known sends any. */
const MAX_PIECES = 256
const MAX_BYTES = 4 * 1024 * 1024

/** What came under a key that nobody here can read. */
export interface UnreadPart {
  readonly key: string
  readonly data: Uint8Array
}

/**
 * Parts whose rule of merging is not known. Each different piece is kept as it came: who knows the key merges them all,
 * in whatever order. If there are too many the oldest go; what comes in exchanges of states holds them too.
 */
export class UnreadParts {
  #parts: UnreadPart[] = []
  #bytes = 0

  get all(): readonly UnreadPart[] {
    return this.#parts
  }

  /** @returns whether it was news, and is kept */
  add(part: UnreadPart): boolean {
    const { length } = part.data
    if (length === 0 || length > MAX_BYTES || this.#parts.some((known) => isSame(known, part))) return false
    this.#parts.push(part)
    this.#bytes += length
    while (this.#parts.length > MAX_PIECES || this.#bytes > MAX_BYTES) {
      this.#bytes -= this.#parts.shift()?.data.length ?? 0
    }
    return true
  }
}

function isSame(a: UnreadPart, b: UnreadPart): boolean {
  return a.key === b.key && a.data.length === b.data.length && a.data.every((byte, i) => byte === b.data[i])
}
