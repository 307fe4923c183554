import { decodeUtf8, utf8Length, writeUtf8 } from '../../base/utf8.ts'
import type { RecordStorage, StorageWrite } from '../../protocols/state/index.ts'
import { SortedKeys } from '../../protocols/state/store/sorted-keys.ts'
import { HearsayError } from '../errors.ts'
import { fileError } from '../payloads/file-error.ts'
import { assertRoom, type LmdbDatabase, openDatabase } from './lmdb-file.ts'

/** How an {@link LmdbStorage} is opened. */
export interface LmdbStorageOptions {
  /**
   * Called once if something cannot be written. Nothing is acknowledged from then on, so the process should end.
   * ERR_DISK_FULL or ERR_FILE.
   */
  readonly onFailure: (error: HearsayError) => void
}

/** One call of `write`, with copies of its records. */
interface Write {
  readonly batch: readonly StorageWrite[]
  readonly onDurable: () => void
}

/** Before the key of each record. */
const RECORD = 1

/** Keeps records in a file of LMDB, through crashes and power losses. What is promised, and what not: README.md. */
export class LmdbStorage implements RecordStorage {
  readonly #database: LmdbDatabase
  readonly #folder: string
  readonly #onFailure: (error: HearsayError) => void
  readonly #keys = new SortedKeys()
  /** What was written and is not flushed, by key; undefined is deleted. */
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
    for (const key of database.getKeys({ start: Buffer.of(RECORD) })) this.#keys.add(decodeUtf8(key, 1))
  }

  /**
   * Opens the storage in a folder, which is made if it is not there.
   * @throws HearsayError ERR_BUSY if somebody else has it open, ERR_UNSUPPORTED if a later version has written it or lmdb
   *   does not run here, ERR_DISK_FULL below 64 KiB of room, ERR_NO_SUCH_FILE if the folder's parent is not there, ERR_FILE
   */
  static open(folder: string, options: LmdbStorageOptions): Promise<LmdbStorage> {
    return openDatabase(folder, (database) => new LmdbStorage(database, folder, options))
  }

  /** @throws HearsayError ERR_CLOSED. Until all is flushed it can be read: who hears of the last write may look. */
  get(key: string): Uint8Array | undefined {
    if (this.#isClosed) throw this.#closedError()
    if (this.#pending.has(key)) return this.#pending.get(key)
    const { buffer, byteOffset, length } = this.#database.get(bytesOf(key)) ?? {}
    return buffer && new Uint8Array(buffer, byteOffset, length)
  }

  keys(prefix: string): Iterable<string> {
    return this.#keys.from(prefix)
  }

  /** @throws HearsayError ERR_CLOSED */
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

  /** Flushes what was written, and lets others open the storage. */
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

  /** What comes while one flush is under way shares the next. */
  async #flushAll(): Promise<void> {
    await Promise.resolve() // and so does what comes at once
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
      queueMicrotask(onDurable) // so that what it throws is not taken for a failure of the storage
    }
  }

  #put([key, record]: StorageWrite): void {
    if (record === undefined) void this.#database.remove(bytesOf(key))
    else void this.#database.put(bytesOf(key), record as Buffer)
  }

  /** LMDB tells of a full disk as of any other failure. */
  async #fail(failure: unknown): Promise<void> {
    this.#hasFailed = true
    this.#queue = []
    const cause = await causeOf(failure)
    const full: unknown = await assertRoom(this.#folder).catch((error: unknown) => error)
    this.#onFailure(fileError(full ?? cause, this.#folder))
  }
}

function bytesOf(key: string): Buffer {
  const bytes = Buffer.allocUnsafe(1 + utf8Length(key))
  bytes[0] = RECORD
  writeUtf8(key, bytes, 1)
  return bytes
}

/** The package gives the reason of a failed commit as a promise that rejects. */
async function causeOf(failure: unknown): Promise<unknown> {
  try {
    await (failure as { readonly commitError?: Promise<never> }).commitError
    return failure
  } catch (cause) {
    return cause
  }
}
