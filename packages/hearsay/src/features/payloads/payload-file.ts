import { HearsayError } from 'hearsay-common'
import { assertRegularFile, fileError, type FileHandle, type FileSystem } from 'hearsay-common/io'
import type { Content } from './content.ts'
import { CHUNK_BYTES } from './protocol/manifest.ts'

/** Payload content in a file, either complete or still being written. */
export class PayloadFile implements Content {
  readonly size: number
  readonly isOnDisk = true
  readonly #files: FileSystem
  readonly #path: string
  readonly #handle: FileHandle
  /** The modification time of the complete file, used to detect later changes. */
  #finalMtime: number | undefined

  private constructor(files: FileSystem, path: string, size: number, handle: FileHandle) {
    this.#files = files
    this.#path = path
    this.size = size
    this.#handle = handle
  }

  /**
   * Opens a complete file for reading. The file must not change afterwards.
   *
   * @throws {HearsayError} `ERR_NO_SUCH_FILE` or `ERR_FILE`.
   */
  static open(files: FileSystem, path: string): Promise<PayloadFile> {
    return withFile(files, path, 'r', async (handle) => {
      const status = await handle.stat()
      const file = new PayloadFile(files, path, status.size, handle)
      file.#finalMtime = status.modifiedAtMs
      return file
    })
  }

  /**
   * Opens or creates a file for writing, and sets its size. Existing data is kept.
   *
   * @throws {HearsayError} `ERR_NO_SUCH_FILE`, `ERR_DISK_FULL` or `ERR_FILE`.
   */
  static async openForWriting(files: FileSystem, path: string, size: number): Promise<PayloadFile> {
    await withFile(files, path, 'a', (handle) => handle.close()) // creates the file if it is missing
    return withFile(files, path, 'r+', async (handle) => {
      await handle.truncate(size)
      return new PayloadFile(files, path, size, handle)
    })
  }

  async read(chunk: number, buffer: Uint8Array): Promise<Uint8Array> {
    const start = chunk * CHUNK_BYTES
    const length = Math.min(CHUNK_BYTES, this.size - start)
    try {
      const [bytesRead, isUnchanged] = await Promise.all([
        this.#handle.read(buffer.subarray(0, length), start),
        this.#isUnchanged(),
      ])
      if (bytesRead < length || !isUnchanged) throw this.#changedError()
      return buffer.subarray(0, length)
    } catch (error) {
      throw fileError(error, this.#path)
    }
  }

  /** @throws {HearsayError} `ERR_DISK_FULL` or `ERR_FILE`. */
  async write(chunk: number, bytes: Uint8Array): Promise<void> {
    try {
      await this.#handle.write(bytes, chunk * CHUNK_BYTES)
    } catch (error) {
      throw fileError(error, this.#path)
    }
  }

  /** Flushes the file to disk, so that a power failure cannot lose its data. Then records its mtime. */
  async finalize(): Promise<void> {
    await this.#handle.sync()
    this.#finalMtime = (await this.#handle.stat()).modifiedAtMs
  }

  async isAt(path: string): Promise<boolean> {
    const [atPath, opened] = await Promise.all([this.#files.stat(path).catch(() => undefined), this.#handle.stat()])
    return atPath?.id === opened.id && atPath.size === this.size && atPath.modifiedAtMs === this.#finalMtime
  }

  isInPlace(): Promise<boolean> {
    return this.isAt(this.#path)
  }

  close(): Promise<void> {
    return this.#handle.close()
  }

  async #isUnchanged(): Promise<boolean> {
    return this.#finalMtime === undefined || (await this.#handle.stat()).modifiedAtMs === this.#finalMtime
  }

  #changedError(): HearsayError {
    return new HearsayError(
      'ERR_FILE',
      `${this.#path} was modified while it was being shared: share it again, or share a copy`,
    )
  }
}

/** Opens a file and passes the handle to `use`. Closes the file only if `use` fails. */
async function withFile<T>(
  files: FileSystem,
  path: string,
  flags: 'r' | 'r+' | 'a',
  use: (handle: FileHandle) => Promise<T>,
): Promise<T> {
  let handle: FileHandle | undefined
  try {
    assertRegularFile(await files.stat(path), path)
    handle = await files.open(path, flags)
    return await use(handle)
  } catch (error) {
    await handle?.close()
    throw fileError(error, path)
  }
}
