import { type FileHandle, open, stat } from 'node:fs/promises'
import { CHUNK_BYTES } from '../../protocols/dissemination/index.ts'
import { HearsayError } from '../errors.ts'
import type { Content } from './content.ts'
import { fileError } from './file-error.ts'

/** A payload in a file, or on its way into one. */
export class PayloadFile implements Content {
  readonly size: number
  readonly #path: string
  readonly #handle: FileHandle
  /** When it was last changed, once it must stay as it is. */
  #sealedAt: number | undefined

  private constructor(path: string, size: number, handle: FileHandle) {
    this.#path = path
    this.size = size
    this.#handle = handle
  }

  /** A whole file, to be read, which must stay as it is. @throws HearsayError ERR_NO_SUCH_FILE, ERR_FILE */
  static open(path: string): Promise<PayloadFile> {
    return withFile(path, 'r', async (handle) => {
      const status = await handle.stat()
      if (!status.isFile()) throw new HearsayError('ERR_FILE', `${path} is no file`)
      const file = new PayloadFile(path, status.size, handle)
      file.#sealedAt = status.mtimeMs
      return file
    })
  }

  /** A file of this size, to be filled; what is there already stays. @throws HearsayError ERR_NO_SUCH_FILE, ERR_DISK_FULL, ERR_FILE */
  static async fill(path: string, size: number): Promise<PayloadFile> {
    await withFile(path, 'a', (handle) => handle.close()) // so that it is there
    return withFile(path, 'r+', async (handle) => {
      await handle.truncate(size)
      return new PayloadFile(path, size, handle)
    })
  }

  async read(chunk: number, buffer: Uint8Array): Promise<Uint8Array> {
    const start = chunk * CHUNK_BYTES
    const length = Math.min(CHUNK_BYTES, this.size - start)
    try {
      const [{ bytesRead }, isSame] = await Promise.all([this.#handle.read(buffer, 0, length, start), this.#isSame()])
      if (bytesRead < length || !isSame) throw this.#changed()
      return buffer.subarray(0, length)
    } catch (error) {
      throw fileError(error, this.#path)
    }
  }

  /** @throws HearsayError ERR_DISK_FULL, ERR_FILE */
  async write(chunk: number, bytes: Uint8Array): Promise<void> {
    try {
      await this.#handle.write(bytes, 0, bytes.length, chunk * CHUNK_BYTES)
    } catch (error) {
      throw fileError(error, this.#path)
    }
  }

  /** All is written: it is brought to the disk, else a power cut could leave a file that looks whole, and stays as it is. */
  async seal(): Promise<void> {
    await this.#handle.datasync()
    this.#sealedAt = (await this.#handle.stat()).mtimeMs
  }

  async isAt(path: string): Promise<boolean> {
    const [there, here] = await Promise.all([stat(path).catch(() => undefined), this.#handle.stat()])
    return there?.ino === here.ino && there.dev === here.dev && there.mtimeMs === this.#sealedAt
  }

  close(): Promise<void> {
    return this.#handle.close()
  }

  async #isSame(): Promise<boolean> {
    return this.#sealedAt === undefined || (await this.#handle.stat()).mtimeMs === this.#sealedAt
  }

  #changed(): HearsayError {
    return new HearsayError(
      'ERR_FILE',
      `${this.#path} was changed while it was shared: share it again, or a copy of it`,
    )
  }
}

/** Opens a file for something, and closes it if that fails. */
async function withFile<T>(path: string, flags: string, use: (handle: FileHandle) => Promise<T>): Promise<T> {
  let handle: FileHandle | undefined
  try {
    handle = await open(path, flags)
    return await use(handle)
  } catch (error) {
    await handle?.close()
    throw fileError(error, path)
  }
}
