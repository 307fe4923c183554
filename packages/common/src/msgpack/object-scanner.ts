/**
 * Finds the end of a msgpack value that arrives in chunks. It scans each byte only once, however small the chunks are.
 */
export class ObjectScanner {
  /** The number of values still to scan. */
  #pending = 1
  /** The number of bytes remaining in the current value. */
  #skipping = 0

  /** The offset that the last {@link scan} reached. */
  at: number

  /** @param start - The offset of the value. */
  constructor(start: number) {
    this.at = start
  }

  /**
   * Scans the new bytes up to `end`.
   * @param bytes - The previously scanned bytes, followed by any new ones.
   * @returns Whether the value is complete. If so, it ends at {@link at}.
   */
  scan(bytes: Uint8Array, end: number): boolean {
    for (;;) {
      const step = Math.min(this.#skipping, end - this.at)
      this.at += step
      this.#skipping -= step
      if (this.#skipping > 0) return false
      if (this.#pending === 0) return true
      if (!this.#enter(bytes, end)) return false
    }
  }

  /** Consumes the next value's header. Returns `false` if the header is incomplete. */
  #enter(bytes: Uint8Array, end: number): boolean {
    if (this.at >= end) return false
    const lead = bytes[this.at] as number
    const sizeBytes = SIZE_BYTES[lead] as number
    if (this.at + 1 + sizeBytes > end) return false
    let size = FIXED_SIZE[lead] as number
    for (let i = 1; i <= sizeBytes; i++) size = size * 256 + (bytes[this.at + i] as number)
    this.at += 1 + sizeBytes
    this.#pending--
    const perUnit = VALUES_PER_UNIT[lead] as number
    if (perUnit > 0) this.#pending += perUnit * size
    else this.#skipping = size + (lead >= 0xc7 && lead <= 0xc9 ? 1 : 0) // the type byte of an extension
    return true
  }
}

/** Maps a value's first byte to the number of bytes in its length or count field. */
const SIZE_BYTES: Uint8Array = new Uint8Array(256)
/** Maps a value's first byte to its length or item count, for types that have no separate length field. */
const FIXED_SIZE: Uint8Array = new Uint8Array(256)
/** Maps an object's first byte to the number of values per entry: 1 for an array, 2 for a map, otherwise 0. */
const VALUES_PER_UNIT: Uint8Array = new Uint8Array(256)

fillTables()

function fillTables(): void {
  for (let i = 0; i < 16; i++) {
    FIXED_SIZE[0x80 + i] = i
    FIXED_SIZE[0x90 + i] = i
    VALUES_PER_UNIT[0x80 + i] = 2
    VALUES_PER_UNIT[0x90 + i] = 1
  }
  for (let i = 0; i < 32; i++) FIXED_SIZE[0xa0 + i] = i
  SIZE_BYTES.set([1, 2, 4, 1, 2, 4], 0xc4) // bin and ext
  FIXED_SIZE.set([4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 2, 3, 5, 9, 17], 0xca) // numbers and fixext
  SIZE_BYTES.set([1, 2, 4, 2, 4, 2, 4], 0xd9) // str, array and map
  VALUES_PER_UNIT.set([1, 1, 2, 2], 0xdc)
}
