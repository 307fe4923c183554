import { CLEAR, CODES, END, MIN_WIDTH } from './lzw.ts'

const SLOTS = 16384 // four times the number of codes, to keep probe sequences short
const MAX_RETAINED_BYTES = 131072
const GENERATIONS = 4096 // 12 bits, above the 20 bits of a key

/**
 * Produces the same bytes as Go's compress/lzw. The dictionary is a hash table in typed arrays that maps (prefix code,
 * next byte) to a code. Keys include a generation number, so the table need not be cleared between messages.
 */
export class LzwEncoder {
  readonly #keys = new Uint32Array(SLOTS)
  readonly #codes = new Uint16Array(SLOTS)
  #generation = 0
  #out: Uint8Array = new Uint8Array(2048)
  #length = 0
  #bits = 0
  #bitCount = 0
  #width = MIN_WIDTH
  /** The most recently assigned code, which is 257 after a clear. */
  #last = END

  /** Compresses `data`. The result is valid until the next call. */
  encode(data: Uint8Array): Uint8Array {
    this.#start(data.length)
    this.#emit(CLEAR)
    if (data.length > 0) this.#emitData(data)
    this.#emit(END)
    if (this.#bitCount > 0) this.#out[this.#length++] = this.#bits & 255
    return this.#out.subarray(0, this.#length)
  }

  #start(length: number): void {
    const maxLength = length * 2 + 16 // worst case: 12 bits per byte, plus clear codes
    const isWasteful = this.#out.length > MAX_RETAINED_BYTES && maxLength <= MAX_RETAINED_BYTES // release the memory used by an unusually large message
    if (this.#out.length < maxLength || isWasteful) this.#out = new Uint8Array(maxLength)
    this.#length = 0
    this.#bits = 0
    this.#bitCount = 0
    this.#reset()
  }

  #emitData(data: Uint8Array): void {
    let prefix = data[0] as number
    for (let i = 1; i < data.length; i++) {
      const byte = data[i] as number
      const key = this.#keyOf(prefix, byte)
      const slot = this.#find(key)
      if (this.#keys[slot] === key) {
        prefix = this.#codes[slot] as number
        continue
      }
      this.#emit(prefix)
      prefix = byte
      if (this.#count()) this.#store(slot, key)
    }
    this.#emit(prefix)
    this.#count()
  }

  /** Accounts for an emitted code and clears the table if it is full. Returns whether an entry can be added. */
  #count(): boolean {
    this.#last++
    if (this.#last === CODES - 1) {
      this.#emit(CLEAR)
      this.#reset()
      return false
    }
    if (this.#last === 1 << this.#width) this.#width++
    return true
  }

  #reset(): void {
    this.#last = END
    this.#width = MIN_WIDTH
    this.#generation++
    if (this.#generation === GENERATIONS) {
      this.#keys.fill(0)
      this.#generation = 1
    }
  }

  #keyOf(prefix: number, byte: number): number {
    return ((this.#generation << 20) | (prefix << 8) | byte) >>> 0
  }

  /** Returns the key's slot, or the slot to insert it into. Slots from other generations count as free. */
  #find(key: number): number {
    let slot = (Math.imul(key, 0x9e3779b1) >>> 18) & (SLOTS - 1)
    while (this.#keys[slot] !== key && (this.#keys[slot] as number) >>> 20 === this.#generation)
      slot = (slot + 1) & (SLOTS - 1)
    return slot
  }

  #store(slot: number, key: number): void {
    this.#keys[slot] = key
    this.#codes[slot] = this.#last
  }

  #emit(code: number): void {
    this.#bits |= code << this.#bitCount
    this.#bitCount += this.#width
    while (this.#bitCount >= 8) {
      this.#out[this.#length++] = this.#bits & 255
      this.#bits >>>= 8
      this.#bitCount -= 8
    }
  }
}
