/**
 * The bytes of a stored copy's log. The log is a sequence of numbered rows, and each row is one record of the storage.
 *
 * A row has a checksum, the format, the wall-clock time at which it was begun, and then items. An item has its shard and
 * kind, the milliseconds from the row's time to the time from which its TTLs count, and its length-prefixed body.
 */
import { ByteReader, ByteWriter, DecodeError, Slab } from 'hearsay-common'
import { crc32 } from '../../../codec/index.ts'
import type { RecordStorage, StorageWrite } from '../../../core/record-storage.ts'
import { RowKeys } from '../../../core/row-keys.ts'
import { capacityAfter } from './rope.ts'
import { SHARD_COUNT } from './shards.ts'

/**
 * The kinds of items.
 *
 * - `snapshot`: a view, and a whole shard. It replaces the shard's earlier items.
 * - `step`: a link's record of a write or a first read.
 * - `drop`: the shard's earlier items no longer count.
 * - `start`: the number of the log's first row. It belongs to no shard.
 */
const KINDS = ['snapshot', 'step', 'drop', 'start'] as const
/** One of {@link KINDS}. */
export type ItemKind = (typeof KINDS)[number]

/**
 * The rows' keys lie between the shards of formats 1 and 2 and the head, so that a running process of
 * an earlier release rejects a copy with a log, instead of finding it empty.
 */
export const ROW_KEYS: RowKeys = new RowKeys('a/', 12)
/**
 * No item starts beyond this offset, and only a row with a single item is longer. A row then fits in one page of LMDB,
 * which is slow to find adjacent free pages, and reading one step costs little.
 */
export const ROW_BYTES = 4000
const FORMAT = 3
const CHECKSUM_BYTES = 4
const MAX_ITEM_HEADER_BYTES = 16
/** How many bytes of records are read in one step. */
export const PAGE_BYTES: number = 64 * 1024
/** The memory of the records on their way to a storage, which copies what it keeps. */
const SLAB = new Slab()

/** A member's clocks, in milliseconds. */
export interface Clocks {
  elapsed(): number
  wallClock(): number
}

/** An item that has been read. */
export interface Item {
  readonly kind: ItemKind
  readonly shard: number
  /** The wall-clock time from which the body's TTLs count. */
  readonly writtenAt: number
  readonly body: Uint8Array
}

/** Collects the items of the next batch. */
export class RowWriter {
  /** The number of the next row that will be begun. */
  #next: number
  readonly #clocks: Clocks
  #into = new ByteWriter(SLAB)
  /** The offset of each row of the batch. */
  #offsets: number[] = []
  /** The offset at which the last row is full. */
  #limit = 0
  #begunAt = 0

  constructor(next: number, clocks: Clocks) {
    this.#next = next
    this.#clocks = clocks
  }

  /** The size of the batch, in bytes. */
  get length(): number {
    return this.#into.length
  }

  /**
   * Copies an item into the batch, and returns the number of its row.
   * @param now - The time from which the body's TTLs count, on the clock `elapsed`.
   */
  append(kind: ItemKind, shard: number, body: Uint8Array, now: number): number {
    const into = this.#into
    if (into.length + MAX_ITEM_HEADER_BYTES + body.length > this.#limit) this.#beginRow()
    into.integer(shard * KINDS.length + KINDS.indexOf(kind))
    into.integer(Math.max(0, Math.ceil(now - this.#begunAt)))
    into.bytes(body)
    return this.#next - 1
  }

  /** Makes the next item begin a row, and returns the number of that row. */
  endRow(): number {
    this.#limit = 0
    return this.#next
  }

  /**
   * Adds the rows of the batch to `writes`, in the order of their keys, and begins the next batch.
   * @param firstRow - Earlier rows are left out, because later rows of the same batch have replaced them.
   */
  takeBatch(writes: StorageWrite[], firstRow: number): void {
    const offsets = this.#offsets
    const bytes = this.#into.view()
    for (const [i, offset] of offsets.entries()) {
      const number = this.#next - offsets.length + i
      if (number < firstRow) continue
      writes.push([ROW_KEYS.keyOf(number), withChecksum(bytes.subarray(offset, offsets[i + 1]), number)])
    }
    this.#into = new ByteWriter(SLAB, capacityAfter(bytes.length))
    this.#offsets = []
    this.endRow()
  }

  #beginRow(): void {
    const into = this.#into
    this.#next++
    this.#offsets.push(into.length)
    this.#limit = into.length + ROW_BYTES
    this.#begunAt = this.#clocks.elapsed()
    reserveChecksum(into)
    into.integer(FORMAT)
    into.double(this.#clocks.wallClock())
  }
}

/** Reads the items of one row. It does not verify the checksum. */
export class RowReader {
  readonly #from: ByteReader
  readonly #begunAt: number

  /** @param offset - That of the first item to read. @throws {DecodeError} */
  constructor(row: Uint8Array, offset?: number) {
    const from = (this.#from = new ByteReader(row))
    from.raw('a checksum', CHECKSUM_BYTES)
    from.integer('a format', FORMAT, FORMAT)
    this.#begunAt = from.double('a time')
    if (offset !== undefined) from.raw('an item', offset - from.offset)
  }

  get isAtEnd(): boolean {
    return this.#from.isAtEnd
  }

  /** The offset of the next item. */
  get offset(): number {
    return this.#from.offset
  }

  /** @throws {DecodeError} */
  next(): Item {
    const from = this.#from
    if (from.offset >= ROW_BYTES) from.fail('a row is too long')
    const tag = from.integer('a shard', 0, SHARD_COUNT * KINDS.length - 1)
    const writtenAt = this.#begunAt + from.integer('a delay')
    const body = from.raw('an item', from.integer('the length of an item'))
    return { kind: KINDS[tag % KINDS.length] as ItemKind, shard: Math.floor(tag / KINDS.length), writtenAt, body }
  }
}

/** Encodes a record that starts with its checksum. */
export function encodeRecord(write: (into: ByteWriter) => void): Uint8Array {
  const into = new ByteWriter(SLAB)
  reserveChecksum(into)
  write(into)
  return withChecksum(into.view(), 0)
}

/**
 * Returns the content of a record that starts with its checksum.
 * @param number - That of a row. It is part of the checksum, which so detects a row in another's place.
 * @throws {DecodeError}
 */
export function verifyRecord(record: Uint8Array, number = 0): ByteReader {
  const isIntact =
    record.length > CHECKSUM_BYTES &&
    new DataView(record.buffer, record.byteOffset).getUint32(0) === checksumOf(record, number)
  if (!isIntact) throw new DecodeError('a record has a wrong checksum', 0)
  return new ByteReader(record.subarray(CHECKSUM_BYTES))
}

/** Yields the records of a range of keys, a page at a time. The storage may change between two pages. */
export function* pagesOf(
  storage: RecordStorage,
  range: { readonly from: string; readonly to: string },
): Generator<(readonly [key: string, record: Uint8Array])[]> {
  for (let { from } = range; ; ) {
    const page: (readonly [string, Uint8Array])[] = []
    let bytes = 0
    for (const entry of storage.entries(from, range.to)) {
      if (entry[0] >= range.to) break
      page.push(entry)
      bytes += entry[1].length
      if (bytes >= PAGE_BYTES) break
    }
    const last = page.at(-1)
    if (last === undefined) return
    from = `${last[0]}\0`
    yield page
  }
}

function reserveChecksum(into: ByteWriter): void {
  for (let i = 0; i < CHECKSUM_BYTES; i++) into.byte(0)
}

function withChecksum(record: Uint8Array, number: number): Uint8Array {
  const checksum = checksumOf(record, number)
  for (let i = 0; i < CHECKSUM_BYTES; i++) record[i] = checksum >>> (24 - 8 * i) // big-endian
  return record
}

function checksumOf(record: Uint8Array, number: number): number {
  return (crc32(record, CHECKSUM_BYTES) ^ number) >>> 0
}
