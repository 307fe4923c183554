import { scheduler } from 'node:timers/promises'
import { HearsayError } from 'hearsay-common'
import { fileError, rethrowLater } from 'hearsay-common/io'
import { sleep } from 'hearsay-common/node'
import type { RecordStorage, StorageWrite } from '../../core/record-storage.ts'
import type { Lock } from '../../host/host.ts'
import type { ThreadWriter } from './commit-thread.ts'
import type { FileAnchor } from './file-anchor.ts'
import { type Journal, JOURNAL_START, type Transaction } from './journal.ts'
import { MAX_KEY_LENGTH } from './lmdb-codec.ts'
import { assertFreeSpace, commit, type OpenDatabase, openDatabase } from './lmdb-file.ts'
import { LAYOUT, LAYOUT_KEY, type LmdbDatabase } from './lmdb-layout.ts'
import type { FileWrite } from './packed-writes.ts'
import { type StorageEntry, WriteBuffer } from './write-buffer.ts'

/** Options for {@link LmdbStorage.open}. */
export interface LmdbStorageOptions {
  /**
   * Called with `ERR_DISK_FULL` or `ERR_FILE` when a write fails. No later write is acknowledged until
   * {@link LmdbStorage.retry} succeeds.
   */
  readonly onFailure: (error: HearsayError) => void
}

/**
 * The number of entries in the first chunk that an iterator reads. The chunk size then doubles, up to
 * `MAX_CHUNK_ENTRIES`.
 */
const FIRST_CHUNK_ENTRIES = 34
const MAX_CHUNK_ENTRIES = 256
const MAX_CHUNK_BYTES = 1 << 16
/** How long a commit waits for a replaced folder to return. A deploy may move it from the old release to the new one. */
const MOVE = { checks: 20, intervalMs: 50 } as const

/** Stores records in an LMDB file that survives crashes and power loss. See `README.md`. */
export class LmdbStorage implements RecordStorage {
  readonly #database: LmdbDatabase
  readonly #journal: Journal
  readonly #lock: Lock
  readonly #anchor: FileAnchor
  readonly #writer: ThreadWriter | undefined
  readonly #folder: string
  readonly #onFailure: (error: HearsayError) => void
  /** The writes in the running commit. If the commit fails, they are kept for a retry. */
  #committing: WriteBuffer | undefined
  #queued = new WriteBuffer()
  #flushing: Promise<void> | undefined
  #closing: Promise<void> | undefined
  #isClosed = false
  #hasFailed = false
  #hasWritten = false

  private constructor(
    { database, journal, lock, anchor, writer }: OpenDatabase,
    folder: string,
    { onFailure }: LmdbStorageOptions,
  ) {
    this.#database = database
    this.#journal = journal
    this.#lock = lock
    this.#anchor = anchor
    this.#writer = writer
    this.#folder = folder
    this.#onFailure = onFailure
  }

  /**
   * Opens the storage in `folder`, creating the folder if necessary. Other files in the folder are ignored. The storage
   * file is left untouched if it is damaged, has a different layout, or was not written by this library.
   * @throws {HearsayError} `ERR_BUSY` if the folder is in use; `ERR_UNSUPPORTED` if its layout differs or lmdb
   *   cannot be loaded; `ERR_DISK_FULL` if it is new and less than 64 KiB is free; `ERR_NO_SUCH_FILE` if the parent
   *   folder does not exist; `ERR_CORRUPT` if the file is truncated or damaged; `ERR_FILE` for other I/O errors.
   */
  static async open(folder: string, options: LmdbStorageOptions): Promise<LmdbStorage> {
    return new LmdbStorage(await openDatabase(folder), folder, options)
  }

  /**
   * Reads a record. After `close()`, reads keep working until the final flush ends, because `onDurable` callbacks may
   * need them. Later reads throw `ERR_CLOSED`.
   */
  get(key: string): Uint8Array | undefined {
    if (this.#isClosed) throw this.#closedError()
    let record = this.#queued.get(key)
    if (record === undefined) record = this.#committing?.get(key)
    if (record === undefined) record = this.#journal.get(key)
    if (record === undefined && key.length <= MAX_KEY_LENGTH) record = this.#database.get(key)
    return record ?? undefined
  }

  entries(from: string, to?: string): Iterable<StorageEntry> {
    const stored = this.#journal.overlay(this.#storedEntries(from, to), from, to)
    return this.#queued.overlay(this.#committing?.overlay(stored, from, to) ?? stored, from, to)
  }

  /** @throws {HearsayError} `ERR_CLOSED` after `close()`; `ERR_TOO_LARGE` if a key is longer than LMDB allows. */
  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    if (this.#closing !== undefined) throw this.#closedError()
    if (batch.some(([key]) => key.length > MAX_KEY_LENGTH))
      throw new HearsayError('ERR_TOO_LARGE', `a storage key must have at most ${MAX_KEY_LENGTH} characters`)
    // an empty batch waits only for the earlier writes, not for those that join the next commit
    const isBarrier = batch.length === 0 && this.#queued.callbacks.length === 0
    if (isBarrier && this.#committing !== undefined) return this.#committing.add(batch, onDurable)
    this.#queued.add(batch, onDurable)
    if (!this.#hasFailed) this.#flushing ??= this.#flushAll()
  }

  /**
   * Retries the failed commit, and then continues with the writes queued after it. Rejects if the commit fails again.
   */
  async retry(): Promise<void> {
    await this.#flushing
    if (this.#closing === undefined && this.#hasFailed) await this.#assertWritable()
    if (this.#closing !== undefined || !this.#hasFailed) return
    const committed = this.#commitPending()
    this.#flushing = committed.then(
      () => {
        this.#hasFailed = false
        return this.#flushAll()
      },
      () => {},
    )
    await committed.catch(async (error: unknown) => Promise.reject(await causeOf(error)))
  }

  /** Removes all records in one transaction. No write may be pending. */
  async clear(): Promise<void> {
    await commit(this.#database, () => {
      void this.#database.clearAsync()
      void this.#database.put(LAYOUT_KEY, Buffer.of(LAYOUT))
    })
    this.#journal.reset()
  }

  /** Flushes pending writes and releases the lock on the folder. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    await this.#flushing
    this.#isClosed = true
    // Without a journal, an older release can open the file. A failure loses nothing, because the journal then remains.
    if (this.#hasWritten && !this.#hasFailed && !this.#journal.isEmpty)
      await this.#transact(this.#journal.planEnd()).catch(causeOf)
    this.#anchor.close()
    await this.#writer?.close()
    await this.#database.close().finally(() => this.#lock.close())
  }

  #closedError(): HearsayError {
    return new HearsayError('ERR_CLOSED', `the store in ${this.#folder} is closed`)
  }

  /**
   * Yields the committed entries. It closes its cursor before each `yield`, so that an abandoned iterator cannot block
   * other reads.
   */
  *#storedEntries(from: string, to: string | undefined): Generator<StorageEntry> {
    let start = from.slice(0, MAX_KEY_LENGTH + 1) // no key is long enough for the rest to matter
    const end = to?.slice(0, MAX_KEY_LENGTH + 1) ?? JOURNAL_START
    let exclusiveStart = false
    for (let limit = FIRST_CHUNK_ENTRIES; ; limit = Math.min(2 * limit, MAX_CHUNK_ENTRIES)) {
      if (this.#isClosed) throw this.#closedError()
      const chunk: StorageEntry[] = []
      let bytes = 0
      for (const { key, value } of this.#database.getRange({ start, exclusiveStart, end })) {
        start = key as string
        bytes += value.length
        if (chunk.push([start, value]) === limit || bytes >= MAX_CHUNK_BYTES) break
      }
      for (const entry of chunk) yield entry
      if (chunk.length < limit && bytes < MAX_CHUNK_BYTES) return
      exclusiveStart = true
    }
  }

  /** Commits all pending writes. Writes that arrive during one commit are grouped into the next commit. */
  async #flushAll(): Promise<void> {
    try {
      while (this.#queued.callbacks.length > 0) {
        await scheduler.yield() // lets the callers that were just acknowledged write again and share this flush
        this.#committing = this.#queued
        this.#queued = new WriteBuffer()
        await this.#commitPending()
      }
    } catch (error) {
      await this.#fail(error)
    }
    this.#flushing = undefined
  }

  async #commitPending(): Promise<void> {
    const writes = this.#committing as WriteBuffer
    if (writes.size > 0) await this.#commit(writes)
    this.#committing = undefined
    for (const onDurable of writes.callbacks) acknowledge(onDurable)
  }

  async #commit(writes: WriteBuffer): Promise<void> {
    await this.#transact(this.#journal.plan(writes))
    for (let checks = 0; ; checks++) {
      const whereabouts = this.#anchor.locate()
      if (whereabouts === 'reachable') return
      if (whereabouts === 'removed' || checks === MOVE.checks || this.#closing !== undefined) throw this.#goneError()
      await sleep(MOVE.intervalMs)
    }
  }

  async #transact({ writes, onCommitted }: Transaction): Promise<void> {
    await (this.#writer?.commit(writes) ?? this.#commitOnPool(writes))
    this.#database.resetReadTxn() // a snapshot from before the commit lacks these writes
    this.#hasWritten = true
    onCommitted()
  }

  async #assertWritable(): Promise<void> {
    if (this.#anchor.locate() !== 'reachable') throw this.#goneError()
    await assertFreeSpace(this.#folder).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error // a folder above the file has been renamed
    })
  }

  #goneError(): HearsayError {
    const advice = 'move it back or restart the process, and keep it outside the folders that a deploy replaces'
    return new HearsayError('ERR_FILE', `${this.#folder} has been removed or replaced: ${advice}`)
  }

  #commitOnPool(writes: readonly FileWrite[]): Promise<void> {
    return commit(this.#database, () => {
      for (const [key, value] of writes) void (value ? this.#database.put(key, value) : this.#database.remove(key))
    })
  }

  /**
   * Handles a failed commit. It checks the free disk space, because LMDB's errors do not distinguish a full disk from
   * other failures.
   */
  async #fail(failure: unknown): Promise<void> {
    this.#hasFailed = true
    const cause = await causeOf(failure)
    const reason: unknown = await this.#assertWritable().catch((error: unknown) => error)
    this.#onFailure(fileError(reason ?? cause, this.#folder))
  }
}

/**
 * Calls `onDurable`. If the callback throws, the error is rethrown outside the flush, so that it does not look like a
 * storage failure.
 */
function acknowledge(onDurable: () => void): void {
  try {
    onDurable()
  } catch (error) {
    rethrowLater(error)
  }
}

/** Returns the cause of a failed commit, which the lmdb package exposes as a rejected promise. */
async function causeOf(failure: unknown): Promise<unknown> {
  try {
    await (failure as { readonly commitError?: Promise<never> }).commitError
    return failure
  } catch (cause) {
    return cause
  }
}
