import type { FileStatus } from '../../host/file-system.ts'
import type { Host } from '../../host/host.ts'
import { HASH_BYTES } from '../../protocols/dissemination/index.ts'
import { HearsayError } from '../../base/errors.ts'
import { hashChunks, matchingChunks } from './chunk-hashes.ts'
import type { Content } from './content.ts'
import { fileError } from '../../host/file-error.ts'
import { PayloadFile } from './payload-file.ts'

/**
 * The destination of a fetch. Data is written to `<path>.part`, which is renamed to `path` once it is complete. Chunks
 * left by an earlier attempt are recognized by their hashes, so resuming needs no other state.
 */
export class TargetFile implements Content {
  readonly size: number
  readonly #host: Host
  readonly #path: string
  #file: PayloadFile | undefined
  /** Resolves when existing data has been scanned. */
  #resuming: Promise<number[]> | undefined
  #isComplete = false

  constructor(host: Host, path: string, size: number) {
    this.#host = host
    this.#path = path
    this.size = size
  }

  /**
   * Opens the file and returns the indexes of the chunks that are already valid.
   *
   * @param hashes - The expected hashes of all chunks.
   * @param onStep - Called after each chunk. Throw from it to cancel.
   * @throws {HearsayError} `ERR_NO_SUCH_FILE`, `ERR_DISK_FULL` or `ERR_FILE`.
   */
  resume(hashes: Uint8Array, onStep: () => void): Promise<number[]> {
    this.#resuming = this.#resume(hashes, onStep)
    return this.#resuming
  }

  /**
   * Opens the partial file for writing.
   *
   * @throws {HearsayError} `ERR_NO_SUCH_FILE`, `ERR_DISK_FULL` or `ERR_FILE`.
   */
  async begin(): Promise<void> {
    await this.#checkFreeSpace()
    this.#file = await PayloadFile.openForWriting(this.#host.files, this.#partPath, this.size)
  }

  read(chunk: number, buffer: Uint8Array): Promise<Uint8Array> {
    return this.#opened.read(chunk, buffer)
  }

  write(chunk: number, bytes: Uint8Array): Promise<void> {
    return this.#opened.write(chunk, bytes)
  }

  isAt(path: string): Promise<boolean> {
    return this.#opened.isAt(path)
  }

  /**
   * Flushes the complete file and renames it to its final path.
   *
   * @throws {HearsayError} `ERR_DISK_FULL` or `ERR_FILE`.
   */
  async finish(): Promise<void> {
    if (this.#isComplete) return
    try {
      await this.#opened.finalize()
      await this.#host.files.rename(this.#partPath, this.#path)
      await this.#host.files.syncFolderOf(this.#path)
    } catch (error) {
      throw fileError(error, this.#path)
    }
  }

  async close(): Promise<void> {
    await this.#resuming?.catch(() => {}) // it may be about to open the file
    await this.#file?.close()
  }

  get #partPath(): string {
    return `${this.#path}.part`
  }

  get #opened(): PayloadFile {
    if (this.#file === undefined) throw new HearsayError('ERR_FILE', `${this.#path} is not open`)
    return this.#file
  }

  async #resume(hashes: Uint8Array, onStep: () => void): Promise<number[]> {
    const existing = await this.#stat(this.#path)
    if (existing?.isFile === false) throw new HearsayError('ERR_FILE', `${this.#path} exists and is not a regular file`)
    if (existing?.size === this.size) {
      this.#file = await PayloadFile.open(this.#host.files, this.#path) // an earlier fetch may have completed
      const valid = matchingChunks(await hashChunks(this.#host, this.#file, onStep), hashes)
      this.#isComplete = valid.length * HASH_BYTES === hashes.length
      if (this.#isComplete) return valid
      await this.#file.close()
    }
    const isNew = (await this.#stat(this.#partPath)) === undefined
    await this.begin()
    return isNew ? [] : matchingChunks(await hashChunks(this.#host, this, onStep), hashes)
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
