import { HearsayError } from 'hearsay-common'
import { fileError, type FileStatus } from 'hearsay-common/io'
import type { Host } from '../../host/host.ts'
import type { Operation } from './operation.ts'
import { hashChunks, matchingChunks } from './chunk-hashes.ts'
import type { Content } from './content.ts'
import { PartLock } from './part-lock.ts'
import { PayloadFile } from './payload-file.ts'
import { HASH_BYTES } from './protocol/manifest.ts'

/**
 * The destination of a fetch. Data is written to `<path>.part`, which is renamed to `path` once it is complete. Chunks
 * left by an earlier attempt are recognized by their hashes, so resuming needs no other state.
 */
export class TargetFile implements Content {
  readonly size: number
  readonly isOnDisk = true
  readonly #host: Host
  readonly #path: string
  readonly #operation: Operation
  readonly #lock: PartLock
  #file: PayloadFile | undefined
  /** Resolves when existing data has been scanned. */
  #resuming: Promise<number[]> | undefined
  #isComplete = false

  constructor(host: Host, path: string, { id, size }: { id: string; size: number }, operation: Operation) {
    this.#host = host
    this.#path = path
    this.size = size
    this.#operation = operation
    this.#lock = new PartLock(host, this.#partPath, id)
  }

  /**
   * Opens the file and returns the indexes of the chunks that are already valid.
   *
   * @param hashes - The expected hashes of all chunks.
   * @throws {HearsayError} `ERR_NO_SUCH_FILE`, `ERR_DISK_FULL` or `ERR_FILE`.
   */
  resume(hashes: Uint8Array): Promise<number[]> {
    this.#resuming = this.#resume(hashes)
    return this.#resuming
  }

  /**
   * Locks the partial file and opens it for writing.
   *
   * @throws {HearsayError} `ERR_NO_SUCH_FILE`, `ERR_DISK_FULL` or `ERR_FILE`.
   */
  async begin(): Promise<void> {
    await this.#lock.acquire(this.#operation)
    await this.#checkFreeSpace()
    this.#file = await PayloadFile.openForWriting(this.#host.files, this.#partPath, this.size)
  }

  read(chunk: number, buffer: Uint8Array): Promise<Uint8Array> {
    return this.#opened.read(chunk, buffer)
  }

  async write(chunk: number, bytes: Uint8Array): Promise<void> {
    await this.#lock.assertHeld()
    return this.#opened.write(chunk, bytes)
  }

  isAt(path: string): Promise<boolean> {
    return this.#opened.isAt(path)
  }

  isInPlace(): Promise<boolean> {
    return this.isAt(this.#path)
  }

  /**
   * Flushes the complete file and renames it to its final path.
   *
   * @throws {HearsayError} `ERR_DISK_FULL` or `ERR_FILE`.
   */
  async finish(): Promise<void> {
    if (this.#isComplete) return this.#lock.release()
    try {
      await this.#opened.finalize()
      await this.#lock.assertHeld()
      await this.#host.files.rename(this.#partPath, this.#path)
      await this.#host.files.syncFolderOf(this.#path)
      await this.#lock.release()
    } catch (error) {
      throw fileError(error, this.#path)
    }
  }

  async close(): Promise<void> {
    await this.#resuming?.catch(() => {}) // it may be about to open the file
    await this.#lock.release()
    await this.#file?.close()
  }

  get #partPath(): string {
    return `${this.#path}.part`
  }

  get #opened(): PayloadFile {
    if (this.#file === undefined) throw new HearsayError('ERR_FILE', `${this.#path} is not open`)
    return this.#file
  }

  async #resume(hashes: Uint8Array): Promise<number[]> {
    // an earlier fetch may have completed the file, or the one that this fetch waits for
    this.#isComplete =
      (await this.#openIfComplete(hashes)) ||
      ((await this.#lock.acquire(this.#operation)) && (await this.#openIfComplete(hashes)))
    if (this.#isComplete) return matchingChunks(hashes, hashes)
    const isNew = (await this.#stat(this.#partPath)) === undefined
    await this.begin()
    return isNew ? [] : this.#validChunks(hashes)
  }

  async #openIfComplete(hashes: Uint8Array): Promise<boolean> {
    const existing = await this.#stat(this.#path)
    if (existing?.isFile === false) throw new HearsayError('ERR_FILE', `${this.#path} exists and is not a regular file`)
    if (existing?.size !== this.size) return false
    this.#file = await PayloadFile.open(this.#host.files, this.#path)
    if (this.#file.size === this.size && (await this.#validChunks(hashes)).length * HASH_BYTES === hashes.length)
      return true
    await this.#file.close()
    return false
  }

  async #validChunks(hashes: Uint8Array): Promise<number[]> {
    return matchingChunks(await hashChunks(this.#host, this, () => this.#operation.throwIfFailed()), hashes)
  }

  /** Fails early if the payload will not fit on the disk. */
  async #checkFreeSpace(): Promise<void> {
    const free = await this.#host.files.freeBytes(this.#path).catch(() => undefined)
    if (free === undefined) return // opening the file reports any error
    const available = free + ((await this.#stat(this.#partPath))?.allocatedBytes ?? 0)
    if (available >= this.size) return
    const advice = 'free up space and try again'
    throw new HearsayError(
      'ERR_DISK_FULL',
      `${this.#path} needs ${this.size} bytes, but only ${available} are available: ${advice}`,
    )
  }

  #stat(path: string): Promise<FileStatus | undefined> {
    return this.#host.files.stat(path).catch(() => undefined)
  }
}
