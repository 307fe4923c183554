import { crc32 } from 'node:zlib'
import type { StorageWrite } from '../../core/record-storage.ts'
import { RowKeys } from '../../core/row-keys.ts'
import { JOURNAL_PREFIX } from './lmdb-codec.ts'
import { JOURNAL_LAYOUT, LAYOUT, LAYOUT_KEY, type LmdbDatabase } from './lmdb-layout.ts'
import { corruptError } from './lmdb-pages.ts'
import { type FileWrite, pack, unpack } from './packed-writes.ts'
import { type StorageEntry, WriteBuffer } from './write-buffer.ts'

/** One transaction. Until `onCommitted` is called the journal is unchanged, so a failed one can be planned again. */
export interface Transaction {
  readonly writes: readonly FileWrite[]
  /** Call it once reads of the file see the transaction. */
  readonly onCommitted: () => void
}

/** The key below all rows of the journal, and above all records. */
export const JOURNAL_START: Uint8Array = Uint8Array.of(JOURNAL_PREFIX)

/** A row fits in one page, because LMDB is slow to find adjacent free pages. */
const ROW_BYTES = 4000
const CHECKSUM_BYTES = 4
/** In the file, they follow `JOURNAL_PREFIX`. */
const ROW_KEYS = new RowKeys('', 12)
/** The least that a commit adds to the size of a generation. That limits the number of its rows. */
const MIN_COMMIT_BYTES = 512
/** A larger record fills most of its pages anyway. */
const MAX_RECORD_BYTES = 2000
/** A commit is scattered if it has this many descents, and if at least this share of its keys are descents. */
const SCATTERED = { descents: 3, share: 1 / 8 } as const
/** A generation is full at this share of the size of the tree's leaves, within these limits. */
const GENERATION = { share: 1 / 2, minBytes: 1 << 16, maxBytes: 1 << 23 } as const
/** A commit folds this many times the bytes that it appends, so that one generation is gone before the next is full. */
const FOLD_SPEED = 3

/** A full generation, whose writes are being copied to their places in the tree. */
interface Folding {
  readonly buffer: WriteBuffer
  /** The number after that of its last row. */
  readonly endRow: number
  /** The first key that has not been copied. */
  nextKey: string
}

/**
 * Turns scattered writes into sequential ones. A commit appends them to rows at the end of the tree, and later commits
 * fold them into the tree in key order, many to a page. See "The journal" in `README.md`.
 */
export class Journal {
  readonly #database: LmdbDatabase
  #current = new WriteBuffer()
  #currentBytes = 0
  #maxBytes: number
  #folding: Folding | undefined
  #firstRow = 0
  #nextRow = 0

  /** Reads the rows that an earlier process has left. @throws {HearsayError} `ERR_CORRUPT` if they are damaged. */
  constructor(database: LmdbDatabase, path: string) {
    this.#database = database
    this.#maxBytes = this.#generationBytes()
    try {
      const bytes = Buffer.concat([...this.#readRows()])
      for (const [key, record] of unpack(bytes)) this.#current.set(key, record)
      this.#currentBytes = Math.max(bytes.length, MIN_COMMIT_BYTES * (this.#nextRow - this.#firstRow))
    } catch (cause) {
      if (!(cause instanceof RangeError)) throw cause
      throw corruptError(`${path} is damaged (${cause.message})`)
    }
  }

  get isEmpty(): boolean {
    return this.#firstRow === this.#nextRow
  }

  /** Returns a key's record, `null` if the key was deleted, or `undefined` if the journal does not have it. */
  get(key: string): Uint8Array | null | undefined {
    const record = this.#current.get(key)
    return record === undefined ? this.#folding?.buffer.get(key) : record
  }

  /** See {@link WriteBuffer.overlay}. */
  overlay(stored: Iterable<StorageEntry>, from: string, to: string | undefined): Iterable<StorageEntry> {
    return this.#current.overlay(this.#folding?.buffer.overlay(stored, from, to) ?? stored, from, to)
  }

  /** Plans the transaction that stores a group commit. */
  plan(commit: WriteBuffer): Transaction {
    const isScattered = commit.descents >= Math.max(SCATTERED.descents, SCATTERED.share * commit.size)
    const gains = isScattered && commit.bytes < this.#maxBytes // a larger commit is as dense as a generation
    const writes: FileWrite[] = []
    const appended: StorageWrite[] = []
    for (const write of commit.writes()) {
      const isSmall = (write[1]?.length ?? 0) <= MAX_RECORD_BYTES
      // A key in the journal must stay there, or its older write would win.
      if ((gains && isSmall) || this.get(write[0]) !== undefined) appended.push(write)
      else writes.push(write)
    }
    let nextRow = this.#nextRow
    let addedBytes = 0
    if (appended.length > 0) {
      const bytes = pack(appended)
      addedBytes = Math.max(MIN_COMMIT_BYTES, bytes.length)
      for (let at = 0; at < bytes.length; at += ROW_BYTES)
        writes.push([rowKey(nextRow), encodeRow(nextRow++, bytes.subarray(at, at + ROW_BYTES))])
    }
    const folding = this.#folding
    const nextKey = folding && fold(folding, FOLD_SPEED * Math.max(MIN_COMMIT_BYTES, addedBytes), writes)
    const firstRow = folding !== undefined && nextKey === undefined ? folding.endRow : this.#firstRow
    this.#addBounds(firstRow, nextRow, writes)
    const onCommitted = (): void => {
      for (const [key, record] of appended) this.#current.set(key, record)
      this.#currentBytes += addedBytes
      this.#firstRow = firstRow
      this.#nextRow = nextRow
      if (folding !== undefined && nextKey !== undefined) folding.nextKey = nextKey
      else if (this.#currentBytes >= this.#maxBytes) this.#startFolding()
      else this.#folding = undefined
    }
    return { writes, onCommitted }
  }

  /** Plans the transaction that folds all writes, and so leaves no journal. */
  planEnd(): Transaction {
    const writes: FileWrite[] = [
      ...(this.#folding?.buffer.writes(this.#folding.nextKey) ?? []),
      ...this.#current.writes(),
    ]
    this.#addBounds(this.#nextRow, this.#nextRow, writes)
    return { writes, onCommitted: () => this.reset() }
  }

  /** Forgets all writes. Call it when the file no longer has any rows. */
  reset(): void {
    this.#current = new WriteBuffer()
    this.#currentBytes = 0
    this.#folding = undefined
    this.#firstRow = this.#nextRow
  }

  /** Adds the writes that remove the rows before `firstRow`, and that make the layout say whether any rows remain. */
  #addBounds(firstRow: number, nextRow: number, writes: FileWrite[]): void {
    for (let row = this.#firstRow; row < firstRow; row++) writes.push([rowKey(row), undefined])
    const isEmpty = firstRow === nextRow
    if (isEmpty !== this.isEmpty) writes.push([LAYOUT_KEY, Uint8Array.of(isEmpty ? LAYOUT : JOURNAL_LAYOUT)])
  }

  #startFolding(): void {
    this.#folding = { buffer: this.#current, endRow: this.#nextRow, nextKey: '' }
    this.#current = new WriteBuffer()
    this.#currentBytes = 0
    this.#maxBytes = this.#generationBytes()
  }

  #generationBytes(): number {
    const { treeLeafPageCount, pageSize } = this.#database.getStats() as Record<
      'treeLeafPageCount' | 'pageSize',
      number
    >
    const { share, minBytes, maxBytes } = GENERATION
    return Math.min(maxBytes, Math.max(minBytes, share * treeLeafPageCount * pageSize))
  }

  /** Yields the content of each row. @throws {RangeError} If one is damaged or missing. */
  *#readRows(): Generator<Uint8Array> {
    for (const { key, value } of this.#database.getRange({ start: JOURNAL_START })) {
      const row = ROW_KEYS.rowOf(key as string) ?? Number.NaN
      if (this.isEmpty) this.#firstRow = this.#nextRow = row
      const content = value.subarray(CHECKSUM_BYTES)
      if (row !== this.#nextRow++ || !encodeRow(row, content).equals(value))
        throw new RangeError(`row ${row} of its journal is invalid`)
      yield content
    }
  }
}

/** Adds about `budget` bytes of a generation's next writes. Returns the first key that remains, if there is one. */
function fold({ buffer, nextKey }: Folding, budget: number, into: FileWrite[]): string | undefined {
  let left = budget
  for (const write of buffer.writes(nextKey)) {
    if (left <= 0) return write[0]
    left -= write[0].length + (write[1]?.length ?? 0)
    into.push(write)
  }
  return undefined
}

function rowKey(row: number): Uint8Array {
  return Buffer.from(String.fromCharCode(JOURNAL_PREFIX) + ROW_KEYS.keyOf(row))
}

/** The checksum starts from the row's number, so that it also detects a row in another's place. */
function encodeRow(row: number, content: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(CHECKSUM_BYTES + content.length)
  bytes.writeUInt32BE(crc32(content, row >>> 0))
  bytes.set(content, CHECKSUM_BYTES)
  return bytes
}
