import { fstatSync, readSync } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import { HearsayError } from 'hearsay-common'

// The offsets and constants of LMDB's file format, version 2, on a 64-bit little-endian machine. See `mdb.c`.
const MAGIC = 0xbeefc0de
const VERSION = 2
/** The byte offsets of the fields in a page header. */
export const PAGE = { number: 0, transaction: 8, flags: 18, lower: 20, upper: 22, overflowPages: 20, body: 24 } as const
/** The types of pages. */
export const PAGE_FLAGS = { branch: 1, leaf: 2, overflow: 4, meta: 8 } as const
/** The number of header pages at the start of the file. */
export const META_PAGES = 2
const META = {
  magic: 24,
  version: 28,
  mapBytes: 40,
  freeTree: 48,
  mainTree: 96,
  lastPage: 144,
  transaction: 152,
} as const
const META_BYTES = 160
const TREE = { pageBytes: 0, flags: 4, depth: 6, entries: 32, root: 40 } as const
/** The mask of the tree flags that are validated. */
const TREE_FLAGS = 0x207f
const INTEGER_KEYS = 0x08
const MAX_DEPTH = 32
/** The largest accepted size of the memory map. A much larger map could exhaust the process's address space. */
const MAX_MAP_BYTES = 2 ** 44

/** The maximum size of one read. */
const MAX_READ_BYTES = 1 << 20
const MAX_GAP_BYTES = 1 << 15

/** One of the two B+trees of a file: the entries, or the list of free pages. */
export interface Tree {
  readonly isFreeList: boolean
  /** The tree's depth: 0 if the tree is empty, and 1 if its root is a leaf. */
  readonly depth: number
  readonly root: number
  readonly entries: number
}

/**
 * Reads the pages of an LMDB file, as of its latest transaction. Does not memory-map the file. Throws `ERR_CORRUPT` if
 * the file is damaged.
 */
export class LmdbPages {
  readonly transaction: number
  readonly pageBytes: number
  readonly lastPage: number
  /** The number of complete pages in the file. The list of free pages can include pages beyond the end of the file. */
  readonly count: number
  /** Whether the file is known to be a hearsay store. This affects only the wording of errors. */
  isStore = false
  readonly #file: FileHandle
  readonly #path: string
  readonly #meta: DataView

  constructor(file: FileHandle, path: string) {
    this.#file = file
    this.#path = path
    const first = this.#readMeta(0)
    this.pageBytes = pageBytesOf(first)
    const second = this.#readMeta(this.pageBytes)
    this.assert(pageBytesOf(second) === this.pageBytes, 'its headers disagree')
    this.#meta = uint64(first, META.transaction) >= uint64(second, META.transaction) ? first : second
    this.transaction = uint64(this.#meta, META.transaction)
    this.lastPage = uint64(this.#meta, META.lastPage)
    this.count = Math.floor(fstatSync(file.fd).size / this.pageBytes)
    const isInPlace = this.#meta === (this.transaction % META_PAGES === 0 ? first : second)
    const gap = Math.abs(uint64(first, META.transaction) - uint64(second, META.transaction))
    this.assert(isInPlace && gap <= 1, 'its headers disagree')
  }

  tree(name: 'mainTree' | 'freeTree'): Tree {
    const meta = this.#meta
    const at = META[name]
    const isFreeList = name === 'freeTree'
    const depth = meta.getUint16(at + TREE.depth, true)
    const isEmpty = meta.getBigInt64(at + TREE.root, true) === -1n
    const hasFlags = (meta.getUint16(at + TREE.flags, true) & TREE_FLAGS) === (isFreeList ? INTEGER_KEYS : 0)
    this.assert(hasFlags && depth <= MAX_DEPTH && isEmpty === (depth === 0), 'its header is invalid')
    return { isFreeList, depth, root: uint64(meta, at + TREE.root), entries: uint64(meta, at + TREE.entries) }
  }

  read(position: number, length: number): DataView {
    const bytes = new DataView(new ArrayBuffer(length))
    this.assert(readSync(this.#file.fd, bytes, 0, length, position) === length, 'it is truncated')
    return bytes
  }

  /** Reads one page of the type `flags`. */
  readPage(number: number, flags: number): DataView {
    this.assertExists(number)
    return this.#checked(number, flags, this.read(number * this.pageBytes, this.pageBytes))
  }

  /**
   * Reads pages in file order, and calls `visit` for each. `flags` is the expected page type. Pages are read in large
   * batches, and the next batch loads while the current one is visited.
   * @param visit - Receives bytes that are valid only during the call.
   */
  async scan(pages: readonly number[], flags: number, visit: (number: number, page: DataView) => void): Promise<void> {
    const sorted = Float64Array.from(pages).sort()
    const capacity = Math.min(MAX_READ_BYTES, this.count * this.pageBytes)
    let buffer = new Uint8Array(capacity)
    let spare = new Uint8Array(capacity)
    let reading = this.#readRun(sorted, buffer)
    for (let done = 0; done < sorted.length; [buffer, spare] = [spare, buffer]) {
      const run = await reading
      done += run.length
      reading = this.#readRun(sorted.subarray(done), spare)
      reading.catch(() => {}) // it is not awaited if `visit` throws
      for (const number of run) {
        const page = new DataView(buffer.buffer, (number - (run[0] as number)) * this.pageBytes, this.pageBytes)
        visit(number, this.#checked(number, flags, page))
      }
    }
  }

  assertExists(page: number): void {
    this.assert(page >= META_PAGES && page <= this.lastPage, 'a page number is invalid')
    this.assert(page < this.count, 'it is truncated')
  }

  assertPage(page: number, condition: boolean): void {
    if (!condition) this.assert(false, `page ${page} is invalid`)
  }

  assert(condition: boolean, problem: string): void {
    if (condition) return
    const verdict = this.isStore ? 'is damaged' : 'is damaged or is not a hearsay store'
    throw corruptError(`${this.#path} ${verdict} (${problem})`)
  }

  /**
   * Reads the first few of the sorted `pages` with a single file read. Stops at a large gap between page numbers, or
   * when `buffer` is full. Returns the page numbers that it read.
   */
  async #readRun(pages: Float64Array, buffer: Uint8Array): Promise<Float64Array> {
    const start = (pages[0] ?? 0) * this.pageBytes
    let end = start
    let count = 0
    for (; count < pages.length; count++) {
      const position = (pages[count] as number) * this.pageBytes
      if (position - end > MAX_GAP_BYTES || position + this.pageBytes - start > buffer.length) break
      end = position + this.pageBytes
    }
    const { bytesRead } = await this.#file.read(buffer, 0, end - start, start)
    this.assert(bytesRead === end - start, 'it is truncated')
    return pages.subarray(0, count)
  }

  #checked(number: number, flags: number, page: DataView): DataView {
    const isCommitted = uint64(page, PAGE.transaction) <= this.transaction
    const hasFlags = page.getUint16(PAGE.flags, true) === flags
    this.assertPage(number, uint64(page, PAGE.number) === number && hasFlags && isCommitted)
    return page
  }

  #readMeta(position: number): DataView {
    const meta = this.read(position, META_BYTES)
    const pageBytes = pageBytesOf(meta)
    this.assert(
      meta.getUint16(PAGE.flags, true) === PAGE_FLAGS.meta &&
        meta.getUint32(META.magic, true) === MAGIC &&
        meta.getUint16(META.version, true) === VERSION &&
        pageBytes >= 512 &&
        pageBytes <= 65_536 &&
        (pageBytes & (pageBytes - 1)) === 0 &&
        Math.max(uint64(meta, META.mapBytes), uint64(meta, META.lastPage) * pageBytes) <= MAX_MAP_BYTES,
      'its header is invalid',
    )
    return meta
  }
}

/** Reads a uint64. Values above 2^53 are rounded, but no valid field is that large. */
export function uint64(bytes: DataView, offset: number): number {
  return bytes.getUint32(offset, true) + 2 ** 32 * bytes.getUint32(offset + 4, true)
}

function pageBytesOf(meta: DataView): number {
  return meta.getUint32(META.freeTree + TREE.pageBytes, true)
}

/** Creates the error for a damaged file. */
export function corruptError(problem: string): HearsayError {
  const advice = 'restore it from a backup, or move it away, which loses its data unless the store has other replicas'
  return new HearsayError('ERR_CORRUPT', `${problem}: ${advice}`)
}
