import { WireError } from '../wire-error.ts'
import { CLEAR, CODES, END, FIRST_ENTRY, MAX_WIDTH, MIN_WIDTH } from './lzw.ts'

/**
 * Decompresses the output of Go's compress/lzw. Each dictionary string is the previous string plus one byte, and these
 * are adjacent in the output, so an entry is stored as an output offset and a length.
 */
export class LzwDecoder {
  readonly #offsets = new Uint32Array(CODES)
  readonly #lengths = new Uint32Array(CODES)
  #out: Uint8Array = new Uint8Array(2048)
  #length = 0

  /**
   * Returns the decompressed bytes in a new array. Data after the end code is ignored.
   * @param limit - The maximum output size in bytes.
   * @throws WireError `ERR_BAD_PACKET` for an invalid code or a missing end code; `ERR_TOO_LARGE` if the output exceeds
   *   the limit
   */
  decode(data: Uint8Array, limit: number): Uint8Array {
    this.#length = 0
    try {
      this.#run(data, limit)
      return this.#out.slice(0, this.#length)
    } finally {
      if (this.#out.length > MAX_RETAINED_BYTES) this.#out = new Uint8Array(MAX_RETAINED_BYTES) // release the memory used by an unusually large message
    }
  }

  #run(data: Uint8Array, limit: number): void {
    let bits = 0
    let bitCount = 0
    let at = 0
    let width = MIN_WIDTH
    let next = FIRST_ENTRY - 1 // starts one lower because the first code after a clear adds no entry
    let previous = 0 // the length of the previous string
    for (;;) {
      for (; bitCount < width; bitCount += 8) {
        if (at === data.length) throw new WireError('ERR_BAD_PACKET', 'compressed data has no end code')
        bits |= (data[at++] as number) << bitCount
      }
      const code = bits & ((1 << width) - 1)
      bits >>>= width
      bitCount -= width
      if (code === END) return
      if (code === CLEAR) {
        width = MIN_WIDTH
        next = FIRST_ENTRY - 1
        previous = 0
        continue
      }
      if (previous > 0 && next < CODES) {
        this.#offsets[next] = this.#length - previous
        this.#lengths[next] = previous + 1
      }
      if (code >= FIRST_ENTRY && (code > next || code >= CODES || previous === 0)) throw invalidCode()
      previous = this.#append(code, limit)
      if (next < CODES) next++
      if (next === 1 << width && width < MAX_WIDTH) width++
    }
  }

  /** Appends the string for a code and returns its length. */
  #append(code: number, limit: number): number {
    const length = code < CLEAR ? 1 : (this.#lengths[code] as number)
    if (this.#length + length > limit)
      throw new WireError('ERR_TOO_LARGE', `decompressed data exceeds the limit of ${limit} bytes`)
    this.#reserve(length)
    if (code < CLEAR) this.#out[this.#length] = code
    else this.#copy(this.#offsets[code] as number, length)
    this.#length += length
    return length
  }

  /** Copies byte by byte, because source and destination may overlap (the "KwKwK" case). */
  #copy(from: number, length: number): void {
    const out = this.#out
    const to = this.#length
    for (let i = 0; i < length; i++) out[to + i] = out[from + i] as number
  }

  #reserve(length: number): void {
    const needed = this.#length + length
    if (needed <= this.#out.length) return
    const grown = new Uint8Array(Math.max(needed, this.#out.length * 2))
    grown.set(this.#out)
    this.#out = grown
  }
}

const MAX_RETAINED_BYTES = 65536

function invalidCode(): WireError {
  return new WireError('ERR_BAD_PACKET', 'compressed data contains an invalid code')
}
