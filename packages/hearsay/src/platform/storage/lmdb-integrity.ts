import { open } from 'node:fs/promises'
import { endianness } from 'node:os'
import { HearsayError } from 'hearsay-common'
import { isRecordKey } from './lmdb-codec.ts'
import { assertLayout, LAYOUT_KEY } from './lmdb-layout.ts'
import { LmdbPages, META_PAGES, PAGE, PAGE_FLAGS, type Tree, uint64 } from './lmdb-pages.ts'

/**
 * The byte offsets of the fields in a B+tree node. In a branch node, the first six bytes hold the child's page number.
 */
const NODE = { size: 0, flags: 4, keyBytes: 6, key: 8 } as const
const NODE_IN_OVERFLOW = 1
const OVERFLOW_REFERENCE = { page: 0, transaction: 8, pages: 16, bytes: 24 } as const
const ID_BYTES = 8

/**
 * Checks the layout version and the structure of an LMDB file. Does not memory-map or change the file. LMDB does not
 * validate the file itself, so a truncated file or a damaged page would crash the process. Records have their own
 * checksums, and are not checked here.
 *
 * @throws {HearsayError} `ERR_CORRUPT` if the file is damaged; `ERR_BUSY` if another process is writing to it; the
 *   errors of {@link assertLayout}.
 */
export async function assertIntact(path: string): Promise<void> {
  if (endianness() !== 'LE' || ['arm', 'ia32'].includes(process.arch)) return // the format differs
  const file = await open(path, 'r')
  try {
    const pages = new LmdbPages(file, path)
    await checkFile(pages, path).catch((error: unknown) => {
      throw new LmdbPages(file, path).transaction === pages.transaction ? error : inUseError(path)
    })
  } finally {
    await file.close()
  }
}

/** Creates the error for a file that another process has open. */
export function inUseError(path: string): HearsayError {
  return new HearsayError(
    'ERR_BUSY',
    `${path} is in use by another node: give each store its own folder, and set portCount if several workers share it`,
  )
}

/**
 * Checks a file's layout version and structure. The version is checked first, so that a file in another format is not
 * reported as damaged.
 */
async function checkFile(pages: LmdbPages, path: string): Promise<void> {
  const layout = readLayout(pages)
  pages.isStore = layout !== undefined
  if (pages.isStore) assertLayout(layout, path)
  const uses = new Uint32Array(pages.count)
  await new TreeCheck(pages, pages.tree('mainTree'), uses).run()
  await new TreeCheck(pages, pages.tree('freeTree'), uses).run()
  assertLayout(layout, path)
}

/**
 * Returns the layout version, which is stored in the file's first entry. Returns undefined if the first entry holds
 * other data.
 */
function readLayout(pages: LmdbPages): number | undefined {
  let { root: number, depth: height } = pages.tree('mainTree')
  for (; height > 0; height--) {
    const page = pages.readPage(number, height === 1 ? PAGE_FLAGS.leaf : PAGE_FLAGS.branch)
    const node = nodeAt(page, 0)
    pages.assertPage(number, node + NODE.key <= page.byteLength)
    if (height > 1) number = childOf(page, node)
    else if (page.getUint32(node + NODE.size, true) === 1 && node + NODE.key + 2 <= page.byteLength) {
      const isLayout = keyBytes(page, node) === 1 && page.getUint8(node + NODE.key) === LAYOUT_KEY[0]
      if (isLayout) return page.getUint8(node + NODE.key + 1)
    }
  }
  return undefined
}

/**
 * The pages on one level of a B+tree, in key order. The keys of `pages[i]` lie between `bounds[i]` and `bounds[i + 1]`.
 */
interface Level {
  readonly pages: readonly number[]
  readonly bounds: readonly string[]
}

/** Checks one B+tree. Works level by level, so that the file is read sequentially. Allocates nothing per entry. */
class TreeCheck {
  readonly #file: LmdbPages
  readonly #tree: Tree
  /** Each page's position in its tree level, indexed by page number. Positions start at 1. An unused page has 0. */
  readonly #uses: Uint32Array
  /** The end offset of each B+tree node in the current page, indexed by its start offset. All other entries are 0. */
  readonly #nodeEnds: Uint32Array
  /** The first page of each large value, and its number of pages. */
  readonly #overflow = { pages: [] as number[], lengths: [] as number[] }
  readonly #freeRuns: [first: number, end: number][] = []
  #entries = 0

  constructor(file: LmdbPages, tree: Tree, uses: Uint32Array) {
    this.#file = file
    this.#tree = tree
    this.#uses = uses
    this.#nodeEnds = new Uint32Array(file.pageBytes + 1)
  }

  async run(): Promise<void> {
    const { depth, root, entries } = this.#tree
    let level: Level = { pages: depth === 0 ? [] : [root], bounds: [''] }
    for (let height = depth; height > 1; height--) level = await this.#checkBranches(level)
    await this.#scan(level.pages, PAGE_FLAGS.leaf, (number, page, index) => this.#checkLeaf(number, page, level, index))
    this.#file.assert(this.#entries === entries, 'entries are missing')
    await this.#scan(this.#overflow.pages, PAGE_FLAGS.overflow, (number, page, index) =>
      this.#file.assertPage(number, page.getUint32(PAGE.overflowPages, true) === this.#overflow.lengths[index]),
    )
    for (const [first, end] of this.#freeRuns) {
      const isFree = this.#uses.subarray(first, end).every((use) => use === 0)
      this.#file.assert(isFree, 'a page in use is marked as free')
    }
  }

  #scan(
    pages: readonly number[],
    flags: number,
    visit: (number: number, page: DataView, index: number) => void,
  ): Promise<void> {
    for (const [index, page] of pages.entries()) this.#claim(page, index)
    return this.#file.scan(pages, flags, (number, page) => visit(number, page, (this.#uses[number] as number) - 1))
  }

  /** Asserts that a page exists and is referenced only once. */
  #claim(page: number, index: number): void {
    this.#file.assertExists(page)
    this.#file.assert(this.#uses[page] === 0, 'a page number is invalid')
    this.#uses[page] = index + 1
  }

  /**
   * Checks one level of branch pages, and returns the next level down. A branch page does not store its first key,
   * because that key equals the page's lower bound.
   */
  async #checkBranches(level: Level): Promise<Level> {
    const children = new Array<Level>(level.pages.length)
    await this.#scan(level.pages, PAGE_FLAGS.branch, (number, page, index) => {
      const count = this.#checkNodes(number, page, false)
      this.#checkKeys(number, page, 1, level, index)
      const nodes = Array.from({ length: count }, (_, slot) => nodeAt(page, slot))
      children[index] = {
        pages: nodes.map((node) => childOf(page, node)),
        bounds: nodes.map((node, slot) => (slot === 0 ? (level.bounds[index] as string) : this.#keyOf(page, node))),
      }
    })
    return { pages: children.flatMap(({ pages }) => pages), bounds: children.flatMap(({ bounds }) => bounds) }
  }

  #checkLeaf(number: number, page: DataView, level: Level, index: number): void {
    const count = this.#checkNodes(number, page, true)
    this.#checkKeys(number, page, 0, level, index)
    this.#entries += count
    const holdsRecords = this.#file.isStore && !this.#tree.isFreeList
    for (let slot = 0; slot < count; slot++) {
      const node = nodeAt(page, slot)
      const key = node + NODE.key
      const isLayout = index === 0 && slot === 0
      if (holdsRecords && !isLayout) this.#file.assertPage(number, isRecordKey(page, key, key + keyBytes(page, node)))
      if (this.#tree.isFreeList || page.getUint16(node + NODE.flags, true) !== 0) this.#checkValue(number, page, node)
    }
  }

  /**
   * Checks that a page's nodes are packed at the end of the page without gaps, each at an even offset. Returns the
   * number of nodes.
   */
  #checkNodes(number: number, page: DataView, isLeaf: boolean): number {
    const { pageBytes } = this.#file
    const ends = this.#nodeEnds
    const lower = page.getUint16(PAGE.lower, true)
    let next = PAGE.body + page.getUint16(PAGE.upper, true)
    const count = lower >> 1
    const minNodes = isLeaf || this.#tree.isFreeList ? 1 : 2
    this.#file.assertPage(
      number,
      lower % 2 === 0 && count >= minNodes && PAGE.body + lower <= next && next <= pageBytes,
    )
    for (let slot = 0; slot < count; slot++) {
      const node = nodeAt(page, slot)
      this.#file.assertPage(number, node + NODE.key <= pageBytes)
      const end = node + NODE.key + keyBytes(page, node) + (isLeaf ? dataBytes(page, node) : 0)
      this.#file.assertPage(number, end <= pageBytes)
      ends[node] = end + (end & 1)
    }
    for (let slot = 0; slot < count; slot++) {
      const end = ends[next] as number
      this.#file.assertPage(number, end !== 0 && (next & 1) === 0)
      ends[next] = 0
      next = end
    }
    this.#file.assertPage(number, next === pageBytes)
    return count
  }

  /** Checks that a page's keys are sorted and within the page's key range. Skips the keys before index `first`. */
  #checkKeys(number: number, page: DataView, first: number, { bounds }: Level, index: number): void {
    const count = page.getUint16(PAGE.lower, true) >> 1
    if (first === count) return
    const { isFreeList } = this.#tree
    let previous = nodeAt(page, first)
    this.#file.assertPage(number, (bounds[index] as string) <= this.#keyOf(page, previous))
    for (let slot = first; slot < count; slot++) {
      const node = nodeAt(page, slot)
      const isValid = isFreeList
        ? keyBytes(page, node) === ID_BYTES && uint64(page, previous + NODE.key) <= uint64(page, node + NODE.key)
        : keyBytes(page, node) > 0 && areInOrder(page, previous, node)
      this.#file.assertPage(number, isValid)
      previous = node
    }
    this.#file.assertPage(
      number,
      index + 1 === bounds.length || this.#keyOf(page, previous) <= (bounds[index + 1] as string),
    )
  }

  /** Returns a B+tree node's key as a string that sorts in LMDB's key order. */
  #keyOf(page: DataView, node: number): string {
    const key = Buffer.from(page.buffer, page.byteOffset + node + NODE.key, keyBytes(page, node))
    return (this.#tree.isFreeList ? Buffer.from(key).reverse() : key).toString('latin1')
  }

  #checkValue(number: number, page: DataView, node: number): void {
    const flags = page.getUint16(node + NODE.flags, true)
    const size = page.getUint32(node + NODE.size, true)
    const data = node + NODE.key + keyBytes(page, node)
    this.#file.assertPage(number, flags === 0 || flags === NODE_IN_OVERFLOW)
    const position = flags === 0 ? number * this.#file.pageBytes + data : this.#checkOverflow(number, page, data, size)
    if (this.#tree.isFreeList) this.#checkFreePages(number, this.#file.read(position, size))
  }

  /** Validates a pointer to the overflow pages of a large value. Returns the value's position in the file. */
  #checkOverflow(number: number, page: DataView, reference: number, size: number): number {
    const { pageBytes, transaction } = this.#file
    const first = uint64(page, reference + OVERFLOW_REFERENCE.page)
    const length = uint64(page, reference + OVERFLOW_REFERENCE.pages)
    const isCommitted = uint64(page, reference + OVERFLOW_REFERENCE.transaction) <= transaction
    this.#file.assertPage(number, isCommitted && PAGE.body + size <= length * pageBytes)
    this.#file.assertExists(first)
    for (let i = 1; i < length; i++) this.#claim(first + i, 0)
    this.#overflow.pages.push(first)
    this.#overflow.lengths.push(length)
    return first * pageBytes + PAGE.body
  }

  /**
   * Checks a list of free pages. The list holds a count, followed by page numbers. A negative entry -n stands for n
   * consecutive pages, and the next entry gives the first of those pages.
   */
  #checkFreePages(number: number, list: DataView): void {
    this.#file.assertPage(number, list.byteLength >= ID_BYTES && (uint64(list, 0) + 1) * ID_BYTES <= list.byteLength)
    let length = 1
    for (let index = 1; index <= uint64(list, 0); index++) {
      const entry = Number(list.getBigInt64(index * ID_BYTES, true))
      if (entry > 0) {
        this.#file.assertPage(number, entry >= META_PAGES && entry + length - 1 <= this.#file.lastPage)
        this.#freeRuns.push([entry, entry + length])
      }
      length = Math.max(1, -entry)
    }
  }
}

/** Returns the offset of a node in its page. */
function nodeAt(page: DataView, slot: number): number {
  return PAGE.body + page.getUint16(PAGE.body + 2 * slot, true)
}

function childOf(page: DataView, node: number): number {
  return page.getUint32(node, true) + 2 ** 32 * page.getUint16(node + 4, true)
}

function keyBytes(page: DataView, node: number): number {
  return page.getUint16(node + NODE.keyBytes, true)
}

function dataBytes(page: DataView, node: number): number {
  const isInOverflow = page.getUint16(node + NODE.flags, true) === NODE_IN_OVERFLOW
  return isInOverflow ? OVERFLOW_REFERENCE.bytes : page.getUint32(node + NODE.size, true)
}

/** Returns whether node `a`'s key is less than or equal to node `b`'s key. */
function areInOrder(page: DataView, a: number, b: number): boolean {
  const end = NODE.key + Math.min(keyBytes(page, a), keyBytes(page, b))
  let at: number = NODE.key
  while (at + 4 <= end && page.getInt32(a + at, true) === page.getInt32(b + at, true)) at += 4
  while (at < end && page.getUint8(a + at) === page.getUint8(b + at)) at++
  return at < end ? page.getUint8(a + at) < page.getUint8(b + at) : keyBytes(page, a) <= keyBytes(page, b)
}
