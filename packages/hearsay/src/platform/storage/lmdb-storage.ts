import { decodeUtf8, utf8Length, writeUtf8 } from '../../base/utf8.ts'
import type { RecordStorage, StorageWrite } from '../../protocols/state/index.ts'
import { SortedKeys } from '../../protocols/state/store/sorted-keys.ts'
import { HearsayError } from '../../base/errors.ts'
import { fileError } from '../../host/file-error.ts'
import { assertFreeSpace, type LmdbDatabase, openDatabase } from './lmdb-file.ts'

/** Options for {@link LmdbStorage.open}. */
export interface LmdbStorageOptions {
  /**
   * Called once, with `ERR_DISK_FULL` or `ERR_FILE`, when a write fails. No later write is acknowledged, so the process
   * should exit.
   */
  readonly onFailure: (error: HearsayError) => void
}

/** The arguments of one `write` call, with its records copied. */
interface Write {
  readonly batch: readonly StorageWrite[]
  readonly onDurable: () => void
}

/** The prefix byte of every record key. */
const RECORD_PREFIX = 1

/** Stores records in an LMDB file that survives crashes and power loss. See `plugins/store/README.md`. */
export class LmdbStorage implements RecordStorage {
  readonly #database: LmdbDatabase
  readonly #folder: string
  readonly #onFailure: (error: HearsayError) => void
  readonly #keys = new SortedKeys()
  /** Unflushed writes by key. Undefined marks a deletion. */
  readonly #pending = new Map<string, Uint8Array | undefined>()
  #queue: Write[] = []
  #flushing: Promise<void> | undefined
  #closing: Promise<void> | undefined
  #isClosed = false
  #hasFailed = false

  private constructor(database: LmdbDatabase, folder: string, { onFailure }: LmdbStorageOptions) {
    this.#database = database
    this.#folder = folder
    this.#onFailure = onFailure
    for (const key of database.getKeys({ start: Buffer.of(RECORD_PREFIX) })) this.#keys.add(decodeUtf8(key, 1))
  }

  /**
   * Opens the storage in `folder`, creating the folder if necessary.
   * @throws {HearsayError} `ERR_BUSY` if the folder is in use; `ERR_UNSUPPORTED` if a newer version wrote it or lmdb
   *   cannot be loaded; `ERR_DISK_FULL` if less than 64 KiB is free; `ERR_NO_SUCH_FILE` if the parent folder does not
   *   exist; `ERR_CORRUPT` if the file is truncated or damaged; `ERR_FILE` for other I/O errors.
   */
  static open(folder: string, options: LmdbStorageOptions): Promise<LmdbStorage> {
    return openDatabase(folder, (database) => new LmdbStorage(database, folder, options))
  }

  /**
   * Reads a record. Works until the final flush completes, so that `onDurable` callbacks can still read. Then throws
   * `ERR_CLOSED`.
   */
  get(key: string): Uint8Array | undefined {
    if (this.#isClosed) throw this.#closedError()
    if (this.#pending.has(key)) return this.#pending.get(key)
    const { buffer, byteOffset, length } = this.#database.get(encodeKey(key)) ?? {}
    return buffer && new Uint8Array(buffer, byteOffset, length)
  }

  *entries(from: string): Iterable<readonly [key: string, record: Uint8Array]> {
    for (const key of this.#keys.from(from)) yield [key, this.get(key) as Uint8Array]
  }

  /** @throws {HearsayError} `ERR_CLOSED` after `close()`. */
  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    if (this.#closing !== undefined) throw this.#closedError()
    const copies = batch.map(([key, record]) => [key, record && new Uint8Array(record)] as const)
    for (const [key, record] of copies) {
      this.#pending.set(key, record)
      if (record === undefined) this.#keys.delete(key)
      else this.#keys.add(key)
    }
    if (this.#hasFailed) return
    this.#queue.push({ batch: copies, onDurable })
    this.#flushing ??= this.#flushAll()
  }

  /** Flushes pending writes and releases the lock on the folder. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    await this.#flushing
    this.#isClosed = true
    await this.#database.close()
  }

  #closedError(): HearsayError {
    return new HearsayError('ERR_CLOSED', `the store in ${this.#folder} is closed`)
  }

  /** Group commit: writes that arrive during one flush share the next. */
  async #flushAll(): Promise<void> {
    await Promise.resolve() // lets writes from the same tick share the first flush
    while (this.#queue.length > 0 && !this.#hasFailed) {
      const writes = this.#queue
      this.#queue = []
      try {
        await this.#flush(writes)
      } catch (error) {
        await this.#fail(error)
      }
    }
    this.#flushing = undefined
  }

  async #flush(writes: readonly Write[]): Promise<void> {
    if (writes.some(({ batch }) => batch.length > 0))
      await this.#database.batch(() => {
        for (const { batch } of writes) for (const one of batch) this.#put(one)
      })
    for (const { batch, onDurable } of writes) {
      for (const [key, record] of batch) if (this.#pending.get(key) === record) this.#pending.delete(key)
      queueMicrotask(onDurable) // so that an exception in the callback is not mistaken for a storage failure
    }
  }

  #put([key, record]: StorageWrite): void {
    if (record === undefined) void this.#database.remove(encodeKey(key))
    else void this.#database.put(encodeKey(key), record as Buffer)
  }

  /** Checks the free space itself, because LMDB reports a full disk like any other failure. */
  async #fail(failure: unknown): Promise<void> {
    this.#hasFailed = true
    this.#queue = []
    const cause = await causeOf(failure)
    const full: unknown = await assertFreeSpace(this.#folder).catch((error: unknown) => error)
    this.#onFailure(fileError(full ?? cause, this.#folder))
  }
}

function encodeKey(key: string): Buffer {
  const bytes = Buffer.allocUnsafe(1 + utf8Length(key))
  bytes[0] = RECORD_PREFIX
  writeUtf8(key, bytes, 1)
  return bytes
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
