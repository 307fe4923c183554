import { CLEAR, CODES, END, MAX_WIDTH, MIN_WIDTH } from './lzw.ts'

/** The hash table has 2^SPARE_SLOT_BITS slots per dictionary entry. The spare slots make collisions rare. */
const SPARE_SLOT_BITS = 2
const MAX_RETAINED_BYTES = 131072

/**
 * An LZW compressor that produces the same bytes as Go's compress/lzw. The dictionary is a hash table. Each entry packs
 * a prefix code (12 bits), the next byte, and the resulting code (12 bits).
 */
export class LzwEncoder {
  readonly #table = new Int32Array(CODES << SPARE_SLOT_BITS)
  #out: Uint8Array = new Uint8Array(2048)
  #length = 0
  #bits = 0
  #bitCount = 0

  /** Compresses `data`. The result is valid until the next call. */
  encode(data: Uint8Array): Uint8Array {
    this.#start(data.length)
    this.#emit(CLEAR, MIN_WIDTH)
    this.#emit(END, data.length > 0 ? this.#emitData(data) : MIN_WIDTH)
    if (this.#bitCount > 0) this.#out[this.#length++] = this.#bits
    return this.#out.subarray(0, this.#length)
  }

  #start(length: number): void {
    const maxLength = length * 2 + 16 // worst case: 12 bits per byte, plus clear codes
    const isWasteful = this.#out.length > MAX_RETAINED_BYTES && maxLength <= MAX_RETAINED_BYTES // release the memory used by an unusually large message
    if (this.#out.length < maxLength || isWasteful) this.#out = new Uint8Array(maxLength)
    this.#length = 0
    this.#bits = 0
    this.#bitCount = 0
  }

  /** Writes the codes for `data`, and returns the width of the next code in bits. */
  #emitData(data: Uint8Array): number {
    const slotBits = Math.min(32 - Math.clz32(data.length), MAX_WIDTH) + SPARE_SLOT_BITS
    const mask = (1 << slotBits) - 1
    const table = this.#table.fill(0, 0, mask + 1)
    let width = MIN_WIDTH
    let last = END // the most recently assigned code
    let prefix = data[0] as number
    for (let i = 1; i <= data.length; i++) {
      const byte = i < data.length ? (data[i] as number) : 0
      const key = (prefix << 8) | byte
      let slot = Math.imul(key, 0x9e3779b1) >>> (32 - slotBits)
      let entry = table[slot] as number
      while (entry !== 0 && entry >>> MAX_WIDTH !== key) {
        slot = (slot + 1) & mask
        entry = table[slot] as number
      }
      if (entry !== 0 && i < data.length) {
        prefix = entry & (CODES - 1)
        continue
      }
      this.#emit(prefix, width)
      prefix = byte
      table[slot] = (key << MAX_WIDTH) | ++last
      if (last === CODES - 1) {
        this.#emit(CLEAR, width)
        table.fill(0)
        last = END
        width = MIN_WIDTH
      } else if (last === 1 << width) width++
    }
    return width
  }

  /** Writes one code of `width` bits. It always stores two bytes, to avoid a branch. */
  #emit(code: number, width: number): void {
    const bits = this.#bits | (code << this.#bitCount)
    const count = this.#bitCount + width
    this.#out[this.#length] = bits
    this.#out[this.#length + 1] = bits >> 8
    this.#length += count >> 3
    this.#bits = bits >> (count & ~7)
    this.#bitCount = count & 7
  }
}
