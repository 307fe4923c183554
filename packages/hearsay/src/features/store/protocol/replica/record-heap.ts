import { decodeUtf8, utf8Length, writeUtf8 } from 'hearsay-common'
import { invariant } from '../../../../core/invariant.ts'

/** An append-only buffer of records. Its bytes are never overwritten, so a view of a record never changes. */
interface Page {
  readonly bytes: Uint8Array
  /** Cached, because the `buffer` getter of a typed array is slow. */
  readonly buffer: ArrayBuffer
  usedBytes: number
  liveBytes: number
}

/** An entry is the length of its key, the key in UTF-8, and the record. */
const HEADER_BYTES = 2
const MAX_KEY_BYTES = 0xffff
/** An address is a page number, followed by 14 bits of offset and 10 bits of length. */
const LENGTH_BITS = 10
const PAGE_ADDRESSES = 0x100_0000
/** An entry of at least this many bytes gets its own page, and is never moved. */
const LARGE = (1 << LENGTH_BITS) - 1
const MIN_PAGE_BYTES = 2048
const MAX_PAGE_BYTES = 16_384
/**
 * If less than this fraction of a page is in use, the page's records are moved to another page. Raising the fraction
 * saves memory, but causes more copying.
 */
const MIN_LIVE_SHARE = 0.7
/** Compaction pauses while at least this fraction of all pages is in use. A search for sparse pages would find few. */
const DENSE_SHARE = 0.8

/**
 * Packs keys and their records into shared pages, outside of V8's heap. A string or a typed array for each would need
 * more memory, and would make V8 enlarge its young generation. A page is freed when its last entry is removed.
 */
export class RecordHeap {
  readonly #pages: (Page | undefined)[] = []
  readonly #freeNumbers: number[] = []
  /** The index of the page where small records are added. */
  #current = -1
  #liveBytes = 0
  #usedBytes = 0

  /** Whether {@link compact} is worth calling. */
  get isSparse(): boolean {
    return this.#liveBytes < DENSE_SHARE * this.#usedBytes
  }

  /** Copies a key and its record, and returns the address of that entry. */
  add(key: string, record: Uint8Array): number {
    const keyBytes = utf8Length(key)
    invariant(keyBytes <= MAX_KEY_BYTES, "a key's length fits into its header")
    const address = this.#reserve(HEADER_BYTES + keyBytes + record.length)
    const { bytes } = this.#pageAt(address)
    const offset = offsetOf(address)
    bytes[offset] = keyBytes
    bytes[offset + 1] = keyBytes >> 8
    bytes.set(record, writeUtf8(key, bytes, offset + HEADER_BYTES))
    return address
  }

  recordAt(address: number): Uint8Array {
    const { bytes, buffer } = this.#pageAt(address)
    const offset = offsetOf(address)
    const start = keyEnd(bytes, offset)
    const length = address & LARGE
    return new Uint8Array(buffer, start, (length === LARGE ? bytes.length : offset + length) - start)
  }

  keyAt(address: number): string {
    const { bytes } = this.#pageAt(address)
    const offset = offsetOf(address)
    return decodeUtf8(bytes, offset + HEADER_BYTES, keyEnd(bytes, offset))
  }

  /** Returns a negative number if `key` sorts before an entry's key, 0 if they are equal, and otherwise a positive one. */
  compareKey(key: string, address: number): number {
    const { bytes } = this.#pageAt(address)
    const offset = offsetOf(address)
    const start = offset + HEADER_BYTES
    const length = keyEnd(bytes, offset) - start
    for (let i = 0; i < length && i < key.length; i++) {
      const byte = bytes[start + i] as number
      if (byte >= 0x80) return compareTexts(key, this.keyAt(address)) // UTF-8 and UTF-16 sort differently
      const difference = key.charCodeAt(i) - byte
      if (difference !== 0) return difference
    }
    return key.length - length
  }

  release(address: number): void {
    const number = pageOf(address)
    const length = address & LARGE
    const page = this.#pages[number]
    invariant(page !== undefined && page.liveBytes >= length, "a record's memory is released once")
    const freed = length === LARGE ? page.usedBytes : length
    page.liveBytes -= freed
    this.#liveBytes -= freed
    if (number !== this.#current) this.#freeIfEmpty(number)
  }

  /** Moves an entry if its page is sparse. Returns the entry's address. */
  compact(address: number): number {
    const { buffer, liveBytes, usedBytes } = this.#pageAt(address)
    if (liveBytes >= MIN_LIVE_SHARE * usedBytes || pageOf(address) === this.#current) return address
    const entry = new Uint8Array(buffer, offsetOf(address), address & LARGE)
    const moved = this.#reserve(entry.length)
    this.#pageAt(moved).bytes.set(entry, offsetOf(moved))
    this.release(address)
    return moved
  }

  #reserve(length: number): number {
    const number = length >= LARGE ? this.#allocate(length) : this.#pageFor(length)
    const page = this.#pages[number] as Page
    const offset = page.usedBytes
    page.usedBytes += length
    page.liveBytes += length
    this.#liveBytes += length
    this.#usedBytes += length
    return number * PAGE_ADDRESSES + ((offset << LENGTH_BITS) | Math.min(length, LARGE))
  }

  #pageAt(address: number): Page {
    return this.#pages[pageOf(address)] as Page
  }

  #pageFor(length: number): number {
    const page = this.#current < 0 ? undefined : this.#pages[this.#current]
    if (page !== undefined && page.usedBytes + length < page.bytes.length) return this.#current
    if (page !== undefined) this.#freeIfEmpty(this.#current)
    const size = Math.min(MAX_PAGE_BYTES, MIN_PAGE_BYTES + Math.floor(this.#liveBytes / 2))
    return (this.#current = this.#allocate(size))
  }

  #allocate(size: number): number {
    const number = this.#freeNumbers.pop() ?? this.#pages.length
    const buffer = new ArrayBuffer(size)
    this.#pages[number] = { bytes: new Uint8Array(buffer), buffer, usedBytes: 0, liveBytes: 0 }
    return number
  }

  #freeIfEmpty(number: number): void {
    const { liveBytes, usedBytes } = this.#pages[number] as Page
    if (liveBytes > 0) return
    this.#usedBytes -= usedBytes
    this.#pages[number] = undefined
    this.#freeNumbers.push(number)
  }
}

function pageOf(address: number): number {
  return Math.floor(address / PAGE_ADDRESSES)
}

function offsetOf(address: number): number {
  return (address & (PAGE_ADDRESSES - 1)) >> LENGTH_BITS
}

/** Returns where the key of the entry at `offset` ends, and its record starts. */
function keyEnd(bytes: Uint8Array, offset: number): number {
  return offset + HEADER_BYTES + ((bytes[offset] as number) | ((bytes[offset + 1] as number) << 8))
}

function compareTexts(a: string, b: string): number {
  return a === b ? 0 : a < b ? -1 : 1
}
