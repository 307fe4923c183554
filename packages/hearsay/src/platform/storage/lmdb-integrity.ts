import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { endianness } from 'node:os'
import { HearsayError } from '../../base/errors.ts'

// The offsets and constants of LMDB's file format, version 2, on a 64-bit little-endian machine. See `mdb.c`.
const MAGIC = 0xbeefc0de
const VERSION = 2
const PAGE = { number: 0, transaction: 8, flags: 18, lower: 20, upper: 22, overflowPages: 20, body: 24 } as const
const PAGE_FLAGS = { branch: 1, leaf: 2, overflow: 4, meta: 8 } as const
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
const META_PAGES = 2
const TREE = { pageBytes: 0, flags: 4, depth: 6, entries: 32, root: 40 } as const
const NODE = { size: 0, flags: 4, keyBytes: 6, key: 8 } as const
const NODE_IN_OVERFLOW = 1
const OVERFLOW_REFERENCE = { page: 0, transaction: 8, pages: 16, bytes: 24 } as const
/** The flags that change how a tree is read or its file is mapped, and the one that the free list has. */
const TREE_FLAGS = 0x207f
const INTEGER_KEYS = 0x08
const MAX_DEPTH = 32
/** Far below the address space of a process, which mapping the file must not exhaust. */
const MAX_MAP_BYTES = 2 ** 44
const ID_BYTES = 8

/**
 * Checks the structure of an LMDB file with ordinary reads. LMDB maps the file into memory and trusts it, so a truncated
 * file or a damaged page would kill the process with SIGBUS or SIGSEGV. The contents of records are not checked here:
 * each has its own checksum.
 *
 * @throws {HearsayError} `ERR_CORRUPT` if the file is damaged; `ERR_BUSY` if another process is writing to it.
 */
export function assertIntact(path: string): void {
  if (endianness() !== 'LE' || ['arm', 'ia32'].includes(process.arch)) return // the format differs
  const fd = openSync(path, 'r')
  try {
    const file = new LmdbFile(fd, path)
    try {
      file.checkTrees()
    } catch (error) {
      throw new LmdbFile(fd, path).transaction === file.transaction ? error : inUseError(path)
    }
  } finally {
    closeSync(fd)
  }
}

/** Creates the error for a file that another process has open. */
export function inUseError(path: string): HearsayError {
  return new HearsayError(
    'ERR_BUSY',
    `${path} is in use by another node: give each node its own folder, such as one named after node.name`,
  )
}

/** The state of a walk through one B+tree. */
interface Walk {
  readonly isFreeList: boolean
  entries: number
  lastKey: Buffer | undefined
}

/** The most recent transaction in an LMDB file. */
class LmdbFile {
  readonly transaction: number
  readonly #fd: number
  readonly #path: string
  readonly #fileBytes: number
  readonly #pageBytes: number
  readonly #meta: Buffer
  readonly #lastPage: number
  readonly #usedPages = new Set<number>()
  readonly #freeRuns: [first: number, end: number][] = []

  constructor(fd: number, path: string) {
    this.#fd = fd
    this.#path = path
    this.#fileBytes = fstatSync(fd).size
    const first = this.#readMeta(0)
    this.#pageBytes = pageBytesOf(first)
    const second = this.#readMeta(this.#pageBytes)
    this.#assert(pageBytesOf(second) === this.#pageBytes, 'its headers disagree')
    this.#meta = uint64(first, META.transaction) >= uint64(second, META.transaction) ? first : second
    this.transaction = uint64(this.#meta, META.transaction)
    this.#lastPage = uint64(this.#meta, META.lastPage)
    const isInPlace = this.#meta === (this.transaction % META_PAGES === 0 ? first : second)
    const gap = Math.abs(uint64(first, META.transaction) - uint64(second, META.transaction))
    this.#assert(isInPlace && gap <= 1, 'its headers disagree')
  }

  checkTrees(): void {
    this.#checkTree(META.mainTree, false)
    this.#checkTree(META.freeTree, true)
    for (const [first, end] of this.#freeRuns)
      for (let page = first; page < end; page++)
        this.#assert(!this.#usedPages.has(page), 'a page in use is marked as free')
  }

  #readMeta(position: number): Buffer {
    const meta = this.#read(position, META_BYTES)
    const pageBytes = pageBytesOf(meta)
    this.#assert(
      meta.readUInt16LE(PAGE.flags) === PAGE_FLAGS.meta &&
        meta.readUInt32LE(META.magic) === MAGIC &&
        meta.readUInt16LE(META.version) === VERSION &&
        pageBytes >= 512 &&
        pageBytes <= 65_536 &&
        (pageBytes & (pageBytes - 1)) === 0 &&
        Math.max(uint64(meta, META.mapBytes), uint64(meta, META.lastPage) * pageBytes) <= MAX_MAP_BYTES,
      'its header is invalid',
    )
    return meta
  }

  #checkTree(offset: number, isFreeList: boolean): void {
    const tree = this.#meta.subarray(offset)
    const depth = tree.readUInt16LE(TREE.depth)
    const isEmpty = tree.readBigInt64LE(TREE.root) === -1n
    const hasFlags = (tree.readUInt16LE(TREE.flags) & TREE_FLAGS) === (isFreeList ? INTEGER_KEYS : 0)
    this.#assert(hasFlags && depth <= MAX_DEPTH && isEmpty === (depth === 0), 'its header is invalid')
    const walk: Walk = { isFreeList, entries: 0, lastKey: undefined }
    if (!isEmpty) this.#checkPage(uint64(tree, TREE.root), depth, walk)
    this.#assert(walk.entries === uint64(tree, TREE.entries), 'entries are missing')
  }

  /** @param height - 1 for a leaf. */
  #checkPage(number: number, height: number, walk: Walk): void {
    const page = this.#readPage(number, height === 1 ? PAGE_FLAGS.leaf : PAGE_FLAGS.branch, this.#pageBytes)
    const body = page.subarray(PAGE.body)
    const [lower, upper] = [page.readUInt16LE(PAGE.lower), page.readUInt16LE(PAGE.upper)]
    const minNodes = height > 1 && !walk.isFreeList ? 2 : 1
    this.#assertPage(number, lower % 2 === 0 && lower >= 2 * minNodes && lower <= upper && upper <= body.length)
    const extents: [start: number, end: number][] = []
    for (let slot = 0; slot < lower; slot += 2) {
      const start = body.readUInt16LE(slot)
      const node = body.subarray(start)
      this.#assertPage(number, node.length >= NODE.key && node.length >= nodeBytes(node, height === 1))
      extents.push([start, start + nodeBytes(node, height === 1)])
      if (height > 1 && slot > 0) this.#checkOrder(number, keyOf(node), walk) // the first key of a branch is implicit
      if (height > 1) this.#checkPage(node.readUIntLE(NODE.size, 6), height - 1, walk)
      else this.#checkEntry(number, node, walk)
    }
    let next = upper // the nodes fill the end of the page, each at an even offset
    for (const [start, end] of extents.sort(([a], [b]) => a - b)) {
      this.#assertPage(number, start === next)
      next = end + (end % 2)
    }
    this.#assertPage(number, next === body.length)
  }

  #checkEntry(page: number, node: Buffer, walk: Walk): void {
    const flags = node.readUInt16LE(NODE.flags)
    const size = node.readUInt32LE(NODE.size)
    const data = node.subarray(NODE.key + keyOf(node).length)
    this.#assertPage(page, flags === 0 || flags === NODE_IN_OVERFLOW)
    this.#checkOrder(page, keyOf(node), walk)
    walk.entries++
    const position = flags === NODE_IN_OVERFLOW ? this.#checkOverflow(data, size) : undefined
    if (walk.isFreeList)
      this.#checkFreePages(page, position === undefined ? data.subarray(0, size) : this.#read(position, size))
  }

  #checkOrder(page: number, key: Buffer, walk: Walk): void {
    this.#assertPage(page, walk.isFreeList ? key.length === ID_BYTES : key.length > 0)
    const comparable = walk.isFreeList ? Buffer.from(key).reverse() : key
    this.#assertPage(page, walk.lastKey === undefined || walk.lastKey.compare(comparable) <= 0)
    walk.lastKey = comparable
  }

  /** Checks the pages that hold a large value, and returns the position of the value in the file. */
  #checkOverflow(reference: Buffer, size: number): number {
    const first = uint64(reference, OVERFLOW_REFERENCE.page)
    const pages = this.#readPage(first, PAGE_FLAGS.overflow, PAGE.body).readUInt32LE(PAGE.overflowPages)
    const isCommitted = uint64(reference, OVERFLOW_REFERENCE.transaction) <= this.transaction
    const isSized = pages === uint64(reference, OVERFLOW_REFERENCE.pages) && PAGE.body + size <= pages * this.#pageBytes
    this.#assertPage(first, isCommitted && isSized)
    for (let page = first + 1; page < first + pages; page++) this.#claim(page)
    return first * this.#pageBytes + PAGE.body
  }

  /** A list of free pages is a count, followed by page numbers. A negative number is the length of the next run. */
  #checkFreePages(page: number, list: Buffer): void {
    this.#assertPage(page, list.length >= ID_BYTES && (uint64(list, 0) + 1) * ID_BYTES <= list.length)
    let length = 1
    for (let index = 1; index <= uint64(list, 0); index++) {
      const entry = Number(list.readBigInt64LE(index * ID_BYTES))
      if (entry > 0) {
        this.#assertPage(page, entry >= META_PAGES && entry + length - 1 <= this.#lastPage)
        this.#freeRuns.push([entry, entry + length])
      }
      length = Math.max(1, -entry)
    }
  }

  #readPage(number: number, flags: number, length: number): Buffer {
    this.#claim(number)
    const page = this.#read(number * this.#pageBytes, length)
    const isCommitted = uint64(page, PAGE.transaction) <= this.transaction
    this.#assertPage(
      number,
      uint64(page, PAGE.number) === number && page.readUInt16LE(PAGE.flags) === flags && isCommitted,
    )
    return page
  }

  /** Asserts that a page exists and is referenced only once. */
  #claim(page: number): void {
    this.#assert(page >= META_PAGES && page <= this.#lastPage && !this.#usedPages.has(page), 'a page number is invalid')
    this.#assert((page + 1) * this.#pageBytes <= this.#fileBytes, 'it is truncated')
    this.#usedPages.add(page)
  }

  #read(position: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length)
    this.#assert(readSync(this.#fd, bytes, 0, length, position) === length, 'it is truncated')
    return bytes
  }

  #assertPage(page: number, condition: boolean): void {
    if (!condition) this.#assert(false, `page ${page} is invalid`)
  }

  #assert(condition: boolean, problem: string): void {
    if (condition) return
    const advice = 'restore it from a backup, or move it away so that the store is fetched from other replicas'
    throw new HearsayError('ERR_CORRUPT', `${this.#path} is damaged (${problem}): ${advice}`)
  }
}

function pageBytesOf(meta: Buffer): number {
  return meta.readUInt32LE(META.freeTree + TREE.pageBytes)
}

function keyOf(node: Buffer): Buffer {
  return node.subarray(NODE.key, NODE.key + node.readUInt16LE(NODE.keyBytes))
}

function nodeBytes(node: Buffer, isLeaf: boolean): number {
  const isInOverflow = node.readUInt16LE(NODE.flags) === NODE_IN_OVERFLOW
  const dataBytes = isInOverflow ? OVERFLOW_REFERENCE.bytes : node.readUInt32LE(NODE.size)
  return NODE.key + node.readUInt16LE(NODE.keyBytes) + (isLeaf ? dataBytes : 0)
}

/** Values from 2^53 are rounded, which is harmless because they are invalid everywhere. */
function uint64(bytes: Buffer, offset: number): number {
  return bytes.readUInt32LE(offset) + 2 ** 32 * bytes.readUInt32LE(offset + 4)
}
