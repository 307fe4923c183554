import { invariant } from '../../../../core/invariant.ts'

/** An append-only buffer of records. Its bytes are never overwritten, so a view of a record never changes. */
interface Page {
  readonly bytes: Uint8Array
  /** Cached, because the `buffer` getter of a typed array is slow. */
  readonly buffer: ArrayBuffer
  usedBytes: number
  liveBytes: number
}

/** An address is a page number, followed by 14 bits of offset and 10 bits of length. */
const LENGTH_BITS = 10
const PAGE_ADDRESSES = 0x100_0000
/** A record of at least this many bytes gets its own page, and is never moved. */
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
 * Packs records into shared pages to avoid the memory overhead of one typed array per record. A page is freed when its
 * last record is removed.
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

  /** Copies a record, and returns its address. */
  add(record: Uint8Array): number {
    const { length } = record
    const number = length >= LARGE ? this.#allocate(length) : this.#pageFor(length)
    const page = this.#pages[number] as Page
    const offset = page.usedBytes
    page.bytes.set(record, offset)
    page.usedBytes += length
    page.liveBytes += length
    this.#liveBytes += length
    this.#usedBytes += length
    return number * PAGE_ADDRESSES + ((offset << LENGTH_BITS) | Math.min(length, LARGE))
  }

  get(address: number): Uint8Array {
    const length = address & LARGE
    if (length === 0) return new Uint8Array(0) // its page may be gone
    const { bytes, buffer } = this.#pages[pageOf(address)] as Page
    return length === LARGE ? bytes : new Uint8Array(buffer, (address & (PAGE_ADDRESSES - 1)) >> LENGTH_BITS, length)
  }

  release(address: number): void {
    const number = pageOf(address)
    const length = address & LARGE
    if (length === 0) return
    const page = this.#pages[number]
    invariant(page !== undefined && page.liveBytes >= length, "a record's memory is released once")
    const freed = length === LARGE ? page.usedBytes : length
    page.liveBytes -= freed
    this.#liveBytes -= freed
    if (number !== this.#current) this.#freeIfEmpty(number)
  }

  /** Moves the given records out of sparse pages, and updates their addresses. */
  compact(addresses: number[]): void {
    for (let i = 0; i < addresses.length; i++) {
      const address = addresses[i] as number
      const number = pageOf(address)
      const page = this.#pages[number]
      if (page === undefined || page.liveBytes >= MIN_LIVE_SHARE * page.usedBytes || number === this.#current) continue
      addresses[i] = this.add(this.get(address))
      this.release(address)
    }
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
