import type { Stats } from 'node:fs'
import { rename, stat, statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import { HASH_BYTES } from '../../protocols/dissemination/index.ts'
import { HearsayError } from '../errors.ts'
import { hashChunks, sameChunks } from './chunk-hashes.ts'
import type { Content } from './content.ts'
import { fileError } from './file-error.ts'
import { PayloadFile } from './payload-file.ts'

/**
 * Where a payload that is fetched goes: a file beside the wanted one, with ".part" behind its name, that takes its place
 * when it is whole. What an earlier try has left there is found by its hashes, so that nothing else need be kept.
 */
export class TargetFile implements Content {
  readonly size: number
  readonly #path: string
  #file: PayloadFile | undefined
  /** Resolves when what lay there has been looked through. */
  #resuming: Promise<number[]> | undefined
  #isThere = false

  constructor(path: string, size: number) {
    this.#path = path
    this.size = size
  }

  /**
   * Opens what is there already.
   * @param hashes that the chunks must have
   * @param onStep if it throws, that is the end
   * @returns the chunks that are good. @throws HearsayError ERR_NO_SUCH_FILE, ERR_DISK_FULL, ERR_FILE
   */
  resume(hashes: Uint8Array, onStep: () => void): Promise<number[]> {
    this.#resuming = this.#resume(hashes, onStep)
    return this.#resuming
  }

  /** Opens the file, to be filled. @throws HearsayError ERR_NO_SUCH_FILE, ERR_DISK_FULL, ERR_FILE */
  async begin(): Promise<void> {
    await this.#assertRoom()
    this.#file = await PayloadFile.fill(this.#part, this.size)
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

  /** All is there: the file gets its name. @throws HearsayError ERR_DISK_FULL, ERR_FILE */
  async finish(): Promise<void> {
    if (this.#isThere) return
    try {
      await this.#opened.seal()
      await rename(this.#part, this.#path)
    } catch (error) {
      throw fileError(error, this.#path)
    }
  }

  async close(): Promise<void> {
    await this.#resuming?.catch(() => {}) // which may be about to open it
    await this.#file?.close()
  }

  get #part(): string {
    return `${this.#path}.part`
  }

  get #opened(): PayloadFile {
    if (this.#file === undefined) throw new HearsayError('ERR_FILE', `${this.#path} is not open`)
    return this.#file
  }

  async #resume(hashes: Uint8Array, onStep: () => void): Promise<number[]> {
    const there = await statusOf(this.#path)
    if (there?.isFile() === false) throw new HearsayError('ERR_FILE', `${this.#path} is there, and is no file`)
    if (there?.size === this.size) {
      this.#file = await PayloadFile.open(this.#path) // perhaps an earlier life came to its end
      const good = sameChunks(await hashChunks(this.#file, onStep), hashes)
      this.#isThere = good.length * HASH_BYTES === hashes.length
      if (this.#isThere) return good
      await this.#file.close()
    }
    const isNew = (await statusOf(this.#part)) === undefined
    await this.begin()
    return isNew ? [] : sameChunks(await hashChunks(this, onStep), hashes)
  }

  /** Who lacks room is told before the disk is full. */
  async #assertRoom(): Promise<void> {
    const disk = await statfs(dirname(this.#path)).catch(() => undefined) // what is wrong is told when the file is opened
    if (disk === undefined) return
    const taken = BLOCK_BYTES * ((await statusOf(this.#part))?.blocks ?? 0)
    const room = disk.bavail * disk.bsize + taken
    if (room >= this.size) return
    const advice = 'make room and try again'
    throw new HearsayError(
      'ERR_DISK_FULL',
      `${this.#path} takes ${this.size} bytes, there is room for ${room}: ${advice}`,
    )
  }
}

/** What a file's blocks are counted in. */
const BLOCK_BYTES = 512

/** Undefined if there is nothing. */
function statusOf(path: string): Promise<Stats | undefined> {
  return stat(path).catch(() => undefined)
}
